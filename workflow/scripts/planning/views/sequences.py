"""Sequences with several views. Each view becomes a sequence of its own."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, check
from flowpose.settings import merge
from flowpose.views.settings import (
    ViewSettings,
    name_views,
    reset_for_further_view,
)
from planning.named_videos import sequence_name
from planning.views.configuration import Config

_VIEW_KEYS = ("views", *ViewSettings.model_fields)
# The keys of a sequence that have an effect even if its first view is another sequence.
_OWN_KEYS = (*_VIEW_KEYS, "height", "subject", "action")
_TRUTH_KEYS = ("truth", "true_flow")

Entries = dict[str, dict[str, Any]]


def expand_views(config: Config, sequences: Entries) -> tuple[Entries, set[str]]:
    """Make a sequence for each view that is given as a video.

    Args:
        config: The config, for the keys that its sequences share.
        sequences: The keys that each sequence sets.

    Returns:
        All sequences, and the names of the new ones. A sequence with views has the keys of its
        first view, and `views` (their sequences), `names`, `offset` and `calibration`.

    Raises:
        InputError: Views have the same name, or keys have no effect or do not fit the views.
    """
    expanded = {}
    for name, entry in sequences.items():
        if not entry.get("views"):
            expanded[name] = entry
            continue
        prefix = "" if config.views else f"sequences.{name}."
        views = _list_views(config, sequences, name, prefix)
        shared = config.model_dump(include=set(ViewSettings.model_fields))
        known = ViewSettings(**{key: entry.get(key, value) for key, value in shared.items()})
        own = {key: entry[key] for key in _OWN_KEYS if key in entry}
        own["offset"] = known.list_offsets(len(views), f"{prefix}offset")
        own |= {"views": list(views), "calibration": known.calibration}
        own["names"] = _name_in_results(views)
        expanded |= views | {name: next(iter(views.values())) | own}
    return expanded, expanded.keys() - sequences.keys()


def _list_views(config: Config, sequences: Entries, name: str, prefix: str) -> Entries:
    """List the keys of each view of a sequence, by the name of the view's own sequence."""
    entry, where = sequences[name], f"{prefix}views"
    items = entry["views"]
    for item in items:
        check(not sequences.get(item, {}).get("views"), where, f"{item} has views itself")
    check(len(set(items)) == len(items), where, "a view is listed twice")
    paths = [item for item in items if item not in sequences]
    names = dict(zip(paths, name_views(paths), strict=True))
    inherited = {key: value for key, value in entry.items() if key not in _VIEW_KEYS}
    of_first = inherited.keys() - _OWN_KEYS
    if items[0] in sequences and of_first:
        remedy = f"set it in the sequence {items[0]}"
        check(False, prefix + min(of_first), "no effect, as the first view is a sequence", remedy)

    further = {key: value for key, value in inherited.items() if key not in _TRUTH_KEYS}
    further = merge(further, reset_for_further_view(config.settings_for(entry).crop))
    views = {}
    for n, item in enumerate(items):
        if item in sequences:
            views[item] = sequences[item]
            continue
        # The views of the command line share their results with those of `video`.
        own_name = sequence_name(names[item] if config.views else f"{name} {names[item]}")
        is_new = own_name not in sequences and own_name not in views
        check(
            is_new, where, f"{item} would have the name of the sequence {own_name!r}", "rename it"
        )
        views[own_name] = (further if n else inherited) | {"video": item}
    return views


def _name_in_results(views: Entries) -> list[str]:
    """Name views after their videos, as calibrations do, or else after their sequences."""
    try:
        return name_views([entry["video"] for entry in views.values()])
    except InputError:
        # Such as two crops of one video.
        return list(views)


def join_cameras(
    sequences: Mapping[str, dict[str, Any]], cameras: list[str]
) -> tuple[dict[str, dict[str, Any]], dict[str, str]]:
    """Make a sequence of each recording, with its cameras as views.

    Args:
        sequences: The result of `human36m_sequences`.
        cameras: The cameras, the first view first.

    Returns:
        The entry of each complete recording by its name, and a missing video of each other one.
    """
    recordings, missing = {}, {}
    for entry in sequences.values():
        name = f"{entry['subject']} {entry['action']}"
        views = {f"{name} {camera}": camera for camera in cameras}
        if absent := [camera for view, camera in views.items() if view not in sequences]:
            missing[name] = str(
                Path(entry["video"]).with_suffix("").with_suffix(f".{absent[0]}.mp4")
            )
        else:
            # The cameras were synchronised.
            recordings[name] = {"views": list(views), "offset": 0}
    return recordings, missing
