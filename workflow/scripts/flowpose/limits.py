"""The limits on a user's input. They are far above real use, and stop a typing error at once."""

from flowpose.errors import check

MAX_CYCLES = 100
# Of the lists in a preset, and in an entry of `methods` with all its presets. Seeds count.
MAX_COMBINATIONS = 200
# The jobs into which the workflow divides a data set.
MAX_SHARDS = 10_000
# For the frames of a video, of a crop, and after scaling. An 8K video has 7,680 px.
MAX_SIDE_PX = 16_384
# With each alias of YAML written out. A config that lists 3,000 videos has a tenth of this.
MAX_CONFIG_CHARACTERS = 5_000_000
MAX_CONFIG_DEPTH = 50


def check_frame_size(file: object, width: int, height: int) -> None:
    """Raise an InputError if a video or an image is larger than the limit."""
    problem = f"{width} x {height} px is past the limit of {MAX_SIDE_PX} px for a side"
    check(max(width, height) <= MAX_SIDE_PX, file, problem, "scale it down")
