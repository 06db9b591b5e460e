"""The limits on a user's input. They are far above real use, and stop a typing error at once."""

MAX_CYCLES = 100
# The jobs into which the workflow divides a data set.
MAX_SHARDS = 10_000
# For the frames of a video, of a crop, and after scaling. An 8K video has 7,680 px.
MAX_SIDE_PX = 16_384
# With each alias of YAML written out. A config that lists 3,000 videos has a tenth of this.
MAX_CONFIG_CHARACTERS = 5_000_000
MAX_CONFIG_DEPTH = 50
