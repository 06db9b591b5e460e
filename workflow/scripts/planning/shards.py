"""Planning of the rule `extract`, which processes a whole data set of videos in parallel jobs.

The videos are divided into shards. Each shard is one job, which processes every n-th video.
"""

from datetime import datetime
from functools import cached_property

from flowpose.errors import check
from flowpose.run.clip_collection import ClipCollection
from flowpose.settings.extraction import ShardSettings
from planning.configuration import Config
from planning.given_files import exit_on_input_error
from planning.gpus import has_gpu


class Shards:
    """The division of a data set's videos into shards, each of which is one Snakemake job.

    The videos come from the config section `extract`. They are listed only when a rule needs them,
    so an instance can also be created for a config without that section.

    Args:
        config: The validated config.
        uses_conda: Whether the jobs run in conda environments.

    Attributes:
        run: A timestamp that identifies this run of Snakemake in the paths of logs and outputs.
    """

    def __init__(self, config: Config, uses_conda: bool) -> None:
        self._section, self._device, self._uses_conda = config.extract, config.device, uses_conda
        self.run = datetime.now().strftime("%Y-%m-%d_%H%M%S.%f")

    @cached_property
    def keys(self) -> ShardSettings:
        """The validated settings of the config section `extract`; an InputError if it is absent."""
        check(self._section, "config", "the section extract is missing", "see docs/data-set.md")
        return ShardSettings.parse(self._section, "extract.")

    @cached_property
    def data(self) -> ClipCollection:
        """The collection of the data set's video clips, with their class labels."""
        return ClipCollection.from_section(self.keys)

    @cached_property
    def unfinished(self) -> list[int]:
        """The indices of the shards with a video whose results are missing, outdated or damaged."""
        with exit_on_input_error():
            data, n_shards = self.data, self.keys.shards

        def is_finished(shard: int) -> bool:
            names = data.select_shard(shard, n_shards)
            return len(data.read_finished(names)) == len(names)

        return [shard for shard in range(n_shards) if not is_finished(shard)]

    @property
    def gpus(self) -> int:
        """The number of GPUs that a shard's job requests: 1 for a large network on a GPU, or 0."""
        device = self._section.get("device", self._device)
        return int(self.keys.has_other_network and has_gpu(device, uses_conda=self._uses_conda))

    @property
    def environment(self) -> str:
        """The name of the conda environment in envs/ in which the shards' jobs run.

        The environment `detectors` includes PyTorch, so it also serves flow networks and pose
        models.
        """
        if "ptlflow:" in str(self.keys.flow):
            return "ptlflow"
        return "detectors" if self.keys.has_other_network else "base"

    def prepare(self) -> None:
        """Check the settings and download the flow network's weights before any shard starts.

        A mistake is then reported once, instead of failing every shard. Nothing is done with conda,
        or if the config has no section `extract`.

        Raises:
            FlowposeError: A setting is invalid, a file is missing, the download fails, or the
                output folder cannot be used.
        """
        # With conda, Snakemake's own environment lacks our packages.
        if self._section and not self._uses_conda:
            from flowpose.run.plan import Plan

            Plan(self.keys.for_clips()).locate_flow_weights()
            self.data.check_folder()
