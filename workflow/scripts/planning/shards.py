"""Planning of the rule `extract`, which processes a whole data set of videos in parallel jobs.

The videos are divided into shards. Each shard is one job, which processes every n-th video.
"""

from datetime import datetime
from functools import cached_property

from flowpose.command.clip_collection import ClipCollection
from flowpose.errors import check
from flowpose.settings.extraction import ShardSettings
from planning.configuration import Config
from planning.given_files import exit_on_input_error
from planning.resources import has_gpu


class Shards:
    """Plans the Snakemake jobs that extract poses and optical flow from a large set of videos.

    The videos are divided into groups, called shards, and each shard is processed by one job. The
    settings are in the section `extract` of the config. If that section is missing, the error is
    raised when the settings are first used, and not by the constructor.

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
        """The settings for processing a data set of videos, from the config's section `extract`.

        Raises:
            InputError: The section is missing or invalid.
        """
        check(
            self._section,
            "config",
            "the section `extract` is missing",
            "add it to the config, such as extract: {videos: clips, out: poses}",
        )
        return ShardSettings.parse(self._section, "extract.")

    @cached_property
    def data(self) -> ClipCollection:
        """The video clips of the data set to process."""
        return ClipCollection.from_section(self.keys)

    @cached_property
    def unfinished(self) -> list[int]:
        """The indices of the shards (groups of videos, one per job) that still have to be run.

        A shard has to be run if the results of any of its videos are missing, outdated or damaged.
        """
        with exit_on_input_error():
            data, n_shards = self.data, self.keys.shards

        def is_finished(shard: int) -> bool:
            names = data.select_shard(shard, n_shards)
            return len(data.read_finished(names)) == len(names)

        return [shard for shard in range(n_shards) if not is_finished(shard)]

    @property
    def gpus(self) -> int:
        """The number of GPUs to request for each job that processes a group of videos: 0 or 1.

        It is 1 if a GPU is to be used and the settings select a network that can run on it, such as
        RAFT.
        """
        device = self._section.get("device", self._device)
        return int(self.keys.has_other_network and has_gpu(device, uses_conda=self._uses_conda))

    @property
    def environment(self) -> str:
        """The name of the conda environment for the jobs that process a data set's videos.

        It is "ptlflow" if the flow network comes from the library PTLFlow. It is "detectors" if any
        other network needs PyTorch, and "base" in all remaining cases.
        """
        if "ptlflow:" in str(self.keys.flow):
            return "ptlflow"
        return "detectors" if self.keys.has_other_network else "base"

    def prepare(self) -> None:
        """Check the settings and download the flow network's weights before parallel jobs start.

        The jobs extract poses and flow from many videos. Checking first reports an invalid setting
        once instead of in every job.

        Nothing is done in two cases. One is that the config defines no such jobs, because it has no
        section `extract`. The other is that the jobs run in their own conda environments, so the
        packages needed for the check may be missing here.

        Raises:
            FlowposeError: A setting is invalid, a file is missing, the download fails, or the
                output folder cannot be used.
        """
        # With conda, Snakemake's own environment lacks our packages.
        if self._section and not self._uses_conda:
            from flowpose.command.plan import ExtractionPlan

            ExtractionPlan(self.keys.for_clips()).locate_flow_weights()
            self.data.check_folder()
