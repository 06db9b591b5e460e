"""Keeps the settings file of each job equal to what its rule says; see `planning.settings_files`.

Each function looks at one job. Which jobs run is Snakemake's decision alone.
"""

import gc
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from inspect import signature
from operator import attrgetter
from pathlib import Path
from traceback import format_exc
from typing import Any

from snakemake.io import ancient, apply_wildcards

from flowpose.errors import FlowposeError, InputError
from flowpose.settings import DOWNLOADS
from flowpose.storage.provenance import read_last_record
from planning.code_digest import digest_code, digest_value
from planning.dataset import Dataset
from planning.given_files import digest_file
from planning.network_code import digest_network
from planning.options import ignore_checksums
from planning.reasons import list_changes
from planning.settings_files import (
    SettingsWriter,
    are_equal,
    check_date,
    list_params,
    locate_settings,
    read_settings,
)

# Takes the path of a rule's script and the wildcards of a job. Returns digests by their names.
CodeFunction = Callable[[str, Any], dict[str, str]]
# These decide which jobs there are. A settings file has them to say why a job's inputs are others.
_LAYOUT_KEYS = ("mode", "cycles", "flow.adaptation")


class Missing(list):
    """Stands for a user's file that does not exist. Snakemake takes it for no input at all.

    A file may be deleted after its use. If it were an input, Snakemake would drop its job, and keep
    the results of that job however old they are.
    """

    def __init__(self, path: str) -> None:
        self.path = path


class Tracker:
    """Makes the inputs through which Snakemake notices changes.

    Args:
        workflow: The object of that name in a Snakefile.

    Attributes:
        writer: Writes the settings files.
    """

    def __init__(self, workflow: Any, dataset: Dataset) -> None:
        self._workflow, self._dataset = workflow, dataset
        # Planning makes many objects, but little garbage. Searching it would take a tenth longer.
        gc.set_threshold(100_000)
        self.writer = SettingsWriter()
        # The deleted file of the user that a job lacks, by its first output.
        self._missing: dict[str, str] = {}
        self._is_made = cache(self._is_made)

    def given(self, path: str | None) -> Any:
        """Turn a path of the config into an input. A user's file counts by content, not by date."""
        if not path or self._is_made(path):
            return path or []
        return ancient(path) if Path(path).exists() else Missing(path)

    def settings_file(self, code: CodeFunction | None = None) -> Callable[[Any], Any]:
        """Make the input function for the settings file of a rule. Call it once for each rule.

        Args:
            code: Hashes the code of a job. By default, that is its script with all that it imports.
        """

        @cache
        def find_rule() -> tuple[Any, list[Any]]:
            rules = list(self._workflow.rules)
            rule, *others = (rule for rule in rules if any(item is settings for item in rule.input))
            if others:
                sys.exit(f"rule {others[0]}: needs its own settings_file(), not that of {rule}")
            return rule, [other for other in rules if other.has_wildcards() and other > rule]

        def settings(wildcards: Any) -> Any:
            ignore_checksums(self._workflow)
            rule, preferred = find_rule()
            output = apply_wildcards(rule.output[0], wildcards)
            # Snakemake also asks a rule that loses in `ruleorder`.
            if any(other.is_producer(output) for other in preferred):
                return []
            if (name := wildcards.get("sequence")) and not self._dataset.entry(Path(name).name):
                # Snakemake shows this as a missing input, or accepts a result that exists.
                return f"The config has no sequence {name!r}."
            if not self._workflow.is_main_process:
                return locate_settings(output)
            others = [item for item in rule.input if item is not settings]
            try:
                inputs = list(_evaluate(others, wildcards))
                return self._update(output, rule, inputs, wildcards, code)
            except Exception as error:
                # Snakemake would ignore an exception if there are results already.
                sys.exit(str(error) if isinstance(error, FlowposeError) else format_exc())

        return settings

    def source_file(self, package: str) -> str:
        """Update the settings file of a download, and return it as an input.

        The first one outdates nothing, as the files may have been put there by hand.
        """
        folder, source = f"{DOWNLOADS}/{package}", self._dataset.config["downloads"][package]
        new = {"params": list_params({"source": source}), "changes": []}
        content = read_settings(path := locate_settings(folder))
        if self._workflow.is_main_process and not are_equal(content, new):
            content = new | ({"changes": [f"downloads.{package} changed"]} if content else {})
            path = self.writer.write(folder, content, is_real_run=self._is_real_run)
        return path if content and content["changes"] else ancient(path)

    def list_missing(self, jobs: Iterable[Any]) -> list[str]:
        """Name each deleted file of the user that some of Snakemake's jobs need again."""
        outputs = self._missing.keys() & {path for job in jobs for path in job.output}
        paths = {self._missing[output] for output in outputs}
        return list(map(self._dataset.describe_missing, sorted(paths)))

    @property
    def _is_real_run(self) -> bool:
        """Whether jobs will run. Options such as --summary and --report have no executor."""
        return self._workflow.executor_plugin is not None and not self._workflow.dryrun

    def _update(
        self, output: str, rule: Any, inputs: list[Any], wildcards: Any, code: CodeFunction | None
    ) -> str:
        """Rewrite the settings file of a job if it has changed, and return its path."""
        old = read_settings(locate_settings(output))
        missing = [item.path for item in inputs if isinstance(item, Missing)]
        if not (old or missing or self._is_real_run or Path(output).exists()):
            # A dry run of many new videos need not hash them.
            return self.writer.empty_draft
        new = self._describe(rule, wildcards, code) | self._identify(inputs, output, old)
        replaced = _find_replaced(output, inputs)
        is_current = are_equal(old, new) and not replaced
        # In a module, no handler could stop a job that needs the file after all.
        if missing and (self._dataset.is_module or not is_current):
            # A mistyped path may be why the job needs its other files again.
            mistyped = [path for path in missing if not new["files"][path]]
            raise InputError(self._dataset.describe_missing((mistyped or missing)[0]))
        if missing:
            self._missing[output] = missing[0]
        if is_current:
            return locate_settings(output)
        if not self._workflow.touch:
            check_date(output)
        if old:
            new["changes"] = list_changes(old, new) or [
                f"{path} was made again" for path in replaced
            ]
        elif Path(output).exists():
            new["changes"] = ["there is no record of how their results were made"]
        return self.writer.write(output, new, is_real_run=self._is_real_run)

    def _describe(self, rule: Any, wildcards: Any, code: CodeFunction | None) -> dict[str, Any]:
        """List the parameters and the code of a job."""
        named = dict(rule.params.items())
        params = dict(enumerate(list(rule.params)[: len(rule.params) - len(named)])) | named
        values = {
            str(name): value(wildcards) if callable(value) else _fill_in(value, wildcards)
            for name, value in params.items()
            if not _is_derived(value)
        }
        if rule.script:
            script = _locate_script(str(rule.basedir), str(rule.script))
            digests = code(script, wildcards) if code else digest_code(script)
        else:
            digests = {f"rule {rule.name}": digest_value(rule.shellcmd or rule.run_func_src)}
        name = wildcards.get("sequence")
        settings = self._dataset.sequence(name).settings if name else self._dataset.variants[""]
        return {
            "params": list_params(values),
            "code": digests,
            "network": digest_network(values, self._dataset.folder),
            "layout": {key: attrgetter(key)(settings) for key in _LAYOUT_KEYS},
        }

    def _identify(
        self, inputs: list[Any], output: str, old: Mapping[str, Any] | None
    ) -> dict[str, Any]:
        """Name the inputs of a job in such a way that its folder can be moved.

        Returns:
            `inputs` has the path of each result, and the SHA-256 of each file of the user. `files`
            has the latter by their paths.
        """
        names, files = [], {}
        for path in inputs:
            if isinstance(path, Missing):
                path = path.path
                name = files[path] = old["files"].get(path) if old else None
            elif not self._is_made(path):
                name = files[path] = digest_file(path)
            elif path.startswith(f"{DOWNLOADS}/"):
                package = Path(path).relative_to(DOWNLOADS).parts[0]
                name = f"{path} from {digest_value(self._dataset.config['downloads'].get(package))}"
            else:
                name = path.removeprefix(f"{output.rpartition('/')[0]}/")
                name = name.removeprefix(self._dataset.folder)
            names.append(name)
        return {"inputs": names, "files": files}

    def _is_made(self, path: str) -> bool:
        """Tell whether a rule makes a file. In a module, that may be one of the user's rules."""
        is_produced = any(rule.is_producer(path) for rule in self._workflow.rules)
        return is_produced and not self._dataset.is_of_other_sequence(path)


def _evaluate(inputs: Any, wildcards: Any) -> Iterator[str | Missing]:
    """Yield the paths that the inputs of a rule stand for in a job."""
    if isinstance(inputs, Missing):
        yield inputs
    elif isinstance(inputs, Mapping | list | tuple):
        for item in inputs.values() if isinstance(inputs, Mapping) else inputs:
            yield from _evaluate(item, wildcards)
    elif callable(inputs):
        yield from _evaluate(inputs(wildcards), wildcards)
    # `unpack` hides its function in a string.
    elif function := getattr(getattr(inputs, "_file", None), "callable", None):
        yield from _evaluate(function(wildcards), wildcards)
    else:
        yield apply_wildcards(str(inputs), wildcards)


def _find_replaced(output: str, inputs: list[Any]) -> list[str]:
    """Find the inputs that were made again after a result, and were then deleted.

    That happens to temporary files if a run has only some of the targets. Without their dates,
    Snakemake would take the result for current; see findings/snakemake-temporary-input.sh.
    """
    deleted = [path for path in inputs if isinstance(path, str) and not Path(path).exists()]
    replaced = []
    for path in deleted:
        if latest := read_last_record(path):
            record = read_last_record(output)
            is_same = record and latest.sha256 in record.inputs.values()
            own = filter(Path.exists, map(Path, (output, locate_settings(output))))
            dates = [record.finished if record else 0, *(file.stat().st_mtime for file in own)]
            if latest.finished > max(dates) and not is_same:
                replaced.append(path)
    return replaced


def _fill_in(parameter: Any, wildcards: Any) -> Any:
    """Fill the wildcards into a text, or into the texts of a list, as Snakemake does."""
    if isinstance(parameter, list):
        return [_fill_in(item, wildcards) for item in parameter]
    return apply_wildcards(parameter, wildcards) if isinstance(parameter, str) else parameter


def _is_derived(parameter: Any) -> bool:
    """Tell whether a parameter follows from more than the wildcards, such as from `threads`."""
    return callable(parameter) and _count_arguments(parameter) > 1


@cache
def _count_arguments(function: Callable) -> int:
    return len(signature(function).parameters)


@cache
def _locate_script(folder: str, script: str) -> str:
    return str(Path(folder, script).resolve())
