"""The plan of the rule `extract`: which shards have work, and what their jobs need."""

from datetime import datetime
from functools import cached_property

from flowpose.errors import check
from flowpose.run.clip_collection import ClipCollection
from flowpose.settings.extraction import ShardSettings
from planning.configuration import Config
from planning.given_files import exit_on_input_error
from planning.gpus import has_gpu


class Shards:
    """The videos of the config's section `extract`. They are listed only if a rule asks for them.

    Attributes:
        run: A name for this run of Snakemake.
    """

    def __init__(self, config: Config, uses_conda: bool) -> None:
        self._section, self._device, self._uses_conda = config.extract, config.device, uses_conda
        self.run = datetime.now().strftime("%Y-%m-%d_%H%M%S.%f")

    @cached_property
    def keys(self) -> ShardSettings:
        """The validated section."""
        check(self._section, "config", "the section extract is missing", "see docs/data-set.md")
        return ShardSettings.parse(self._section, "extract.")

    @cached_property
    def data(self) -> ClipCollection:
        """The clips and their labels."""
        return ClipCollection.from_section(self.keys)

    @cached_property
    def unfinished(self) -> list[int]:
        """The numbers of the shards with a clip that is new, changed, unfinished or damaged."""
        with exit_on_input_error():
            data, n_shards = self.data, self.keys.shards

        def is_finished(shard: int) -> bool:
            names = data.select_shard(shard, n_shards)
            return len(data.read_finished(names)) == len(names)

        return [shard for shard in range(n_shards) if not is_finished(shard)]

    @property
    def gpus(self) -> int:
        """How many a shard asks for."""
        device = self._section.get("device", self._device)
        return int(self.keys.has_other_network and has_gpu(device, uses_conda=self._uses_conda))

    @property
    def environment(self) -> str:
        """The name of a shard's conda environment. That of the detectors also has PyTorch."""
        if "ptlflow:" in str(self.keys.flow):
            return "ptlflow"
        return "detectors" if self.keys.has_other_network else "base"

    def prepare(self) -> None:
        """Check the settings in depth and download RAFT, so that no shard has to fail for these.

        Raises:
            FlowposeError: See `extract_videos`.
        """
        # With conda, Snakemake's own environment lacks our packages.
        if self._section and not self._uses_conda:
            from flowpose.run.plan import Plan

            Plan(self.keys.for_clips()).locate_flow_weights()
            self.data.check_folder()
