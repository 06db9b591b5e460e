"""A job as the plan describes it, and the functions that describe the jobs of each rule."""

import re
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from flowpose.settings import FlowSettings
from planning.code_digest import digest_code
from planning.sequence import Sequence


@dataclass(eq=False)
class Job:
    """All that decides the results of a job. `planning.keys` computes its key from this.

    Attributes:
        rule: The name of its rule, and of its script.
        outputs: Its results.
        inputs: Earlier results and the user's files, by their role. An empty list stands for none.
        settings: The keys of the config on which its results depend.
        options: Its other arguments, which follow from the config.
        paths: Further options that only name files. They are not part of its key.
        code: The digest of each of its modules. By default, these are all that its script imports.
        environment: The name of its conda environment.
        same_as: Another job that would give the same results, and whose key this one has.
        sequence: Its `Sequence`, unless it is a job of the whole data set.
    """

    rule: str
    outputs: list[str]
    inputs: dict[str, str | list[str]]
    settings: dict[str, Any] = field(default_factory=dict)
    options: dict[str, Any] = field(default_factory=dict)
    paths: dict[str, str] = field(default_factory=dict)
    code: dict[str, str] | None = None
    environment: str = "base"
    same_as: "Job | None" = None
    sequence: Sequence | None = None

    def __post_init__(self) -> None:
        self.code = self.code or digest_code(f"{self.rule}.py")

    @property
    def files(self) -> dict[str, str]:
        """Its inputs one by one. Those of a list have roles such as `poses.0`."""
        files = {}
        for role, paths in self.inputs.items():
            if isinstance(paths, str):
                files[role] = paths
            else:
                files |= {f"{role}.{n}": path for n, path in enumerate(paths)}
        return files

    @cached_property
    def flow(self) -> FlowSettings | None:
        """The estimator of the flow that it runs or trains, if any."""
        return FlowSettings(**self.settings["flow"]) if "flow" in self.settings else None

    @property
    def network_file(self) -> str:
        """The file of the user's network. It is empty unless the job runs one."""
        return self.flow.file if self.flow else ""

    @property
    def runs_network(self) -> bool:
        """Whether it can use a GPU."""
        return bool(self.flow and self.flow.is_network)

    @property
    def is_finetuning(self) -> bool:
        """Whether it trains a network."""
        return self.rule == "finetune"


class JobTable:
    """Functions that describe jobs, by the names of the files that these make."""

    def __init__(self) -> None:
        self._functions: list[tuple[re.Pattern[str], Callable[..., Job | None]]] = []

    def makes(self, pattern: str) -> Callable[[Callable], Callable]:
        """Register a function for the names that match a regular expression.

        It gets a sequence or a data set, and the groups of the pattern. It returns None if the
        config has no such job.
        """

        def register(function: Callable) -> Callable:
            self._functions.append((re.compile(pattern), function))
            return function

        return register

    def find(self, owner: Any, name: str) -> Job | None:
        """Describe the job that makes a file of a sequence or of a data set, if there is one."""
        for pattern, function in self._functions:
            if (match := pattern.fullmatch(name)) and (job := function(owner, *match.groups())):
                return job
        return None
