"""Stop a run that would replace a study's results only because they have other defaults.

In stored results up to format 4, Human3.6M's frames were the defaults of any config with `dataset`
and without `videos`, and of no other.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import yaml

from flowpose.errors import InputError
from flowpose.settings import merge
from planning.configuration import DEFAULTS, PROTOCOLS, Config
from planning.sequence import VideoSequence


def check_same_defaults(config: Config, sequence: VideoSequence, stored: Mapping[str, Any]) -> None:
    """Raise an InputError with the lines to add, if only other defaults explain the stored frames.

    Args:
        config: The config of this run.
        sequence: A sequence that has results.
        stored: The values of that sequence's settings file frames.json.
    """

    def has_stored_frames(item: VideoSequence) -> bool:
        own = item.select("frames", "crop") | {"only_with_person": item.follows_tracker}
        return all(stored.get(key) == value for key, value in own.items())

    others = DEFAULTS if config.human36m else PROTOCOLS["human36m"]
    keys = merge(others, {key: config.written[key] for key in others if key in config.written})
    earlier = replace(sequence, settings=config.settings_for(merge(keys, sequence.entry)))
    if has_stored_frames(earlier) and not has_stored_frames(sequence):
        lines = "".join(
            f"    {key}: {yaml.safe_dump([value], default_flow_style=True).strip()[1:-1]}\n"
            for key, value in keys.items()
            if value != config.written.get(key, ...)
        )
        raise InputError(
            f"{config.folder}: these results have other defaults than this config. To keep them, "
            f"write these lines into the config:\n{lines}To use the defaults instead, give the "
            "study another name in `dataset`, or delete that folder."
        )
