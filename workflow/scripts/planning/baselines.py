"""The initial estimates of a study's methods, and the row with which each method is compared."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from flowpose.errors import check
from flowpose.settings.parts import NONE
from planning.method_names import offer_names
from planning.methods import INITIAL, Method
from planning.presets import Presets
from planning.sweeps import is_same_value


def list_initial_estimates(methods: list[Method]) -> list[Method]:
    """Create the baselines that represent the unrefined input poses and flows of the given methods.

    The baselines are added to the results table, to show how much each method improves its input. A
    baseline that is already among `methods` is left out.
    """
    starts = [(method.parts["estimator"], method.parts.get("flow", NONE)) for method in methods]
    with_flow = {estimator for estimator, flow in starts if flow != NONE}
    rows = [
        Method(INITIAL, {"estimator": estimator, "flow": flow}, "initial estimate")
        for estimator, flow in dict.fromkeys(starts)
        # A method without a flow can be compared with any row of its estimator.
        if flow != NONE or estimator not in with_flow
    ]
    listed = {method.id for method in methods}
    return [row for row in rows if row.id not in listed]


def find_initial_estimate(method: Method, methods: list[Method]) -> Method:
    """Find the row of a method's unrefined pose and flow. Such a row is its own initial estimate.

    If `method` uses no flow, only the pose estimator has to match.
    """
    parts = ("estimator", "flow") if method.has("flow") else ("estimator",)
    return next(
        row
        for row in (method, *methods)
        if row.algorithm == INITIAL and all(row.parts[p] == method.parts[p] for p in parts)
    )


def free_baseline_of_grid(method: Method, methods: list[Method]) -> Method:
    """Clear a method's baseline (`compared_with`) if it would be compared with itself.

    This happens when one config entry expands into several methods. For example, `{cycles: [1, 2],
    compared_with: "paper, 1 cycle"}` gives both "paper, 1 cycle" and "paper, 2 cycles" the same
    baseline. For the first of them, a copy without `compared_with` is returned. The second is
    returned unchanged.
    """
    grid = [row for row in methods if (row.entry, row.compared_with) == (method.entry, method.name)]
    return replace(method, compared_with=None) if method in grid and len(grid) > 1 else method


def find_baseline(method: Method, methods: list[Method], presets: Presets) -> Method | None:
    """Find the baseline with which a method is compared in the results table.

    By default, the baseline is the method's own input: the pose and flow before any refinement.
    If `method` itself represents such an input, the default is None.

    The config key `compared_with` selects another method as the baseline, by its name. A
    shortened name, such as "paper" for "paper, 2 cycles", is accepted if it matches exactly
    one method with the same pose estimator as `method`. If that method is a sweep, its row with
    the same values is taken. For a key that `method` does not sweep, the first value stands in.
    """
    name, where = method.compared_with, f"{method.name}: compared_with"
    if not name:
        return None if method.algorithm == INITIAL else find_initial_estimate(method, methods)
    others = [row for row in methods if row is not method]
    if exact := [row for row in others if row.name == name]:
        return exact[0]
    others = [row for row in others if row.series != method.series]
    if sweep := [row for row in others if row.series == name]:
        return _match_sweep(method, sweep, presets)
    grid = [row for row in others if row.entry == name]
    if method.entry == name:
        # Rows that are all compared with their own entry are not compared with each other.
        grid = [row for row in grid if row.compared_with != name]
    check(grid, where, f"no other row under `methods` has the name {name!r}", offer_names(others))
    estimator = method.parts["estimator"]
    rows = [row for row in grid if row.parts["estimator"] == estimator]
    check(rows, where, f"no row of {name!r} has the estimator {estimator}", offer_names(grid))
    is_one = len({row.series for row in rows}) == 1
    check(is_one, where, f"{name!r} stands for several rows", offer_names(rows))
    return _match_sweep(method, rows, presets)


def find_closest(method: Method, rows: list[Method], presets: Presets) -> Method:
    """Choose the first of the rows of a sweep that has the most swept values of `method`."""
    # A swept value comes first, also if it is that of the other flow.
    values = _add_other_flow(presets.list_values(method)) | _add_other_flow(method.swept)
    return max(rows, key=lambda row: len(_list_agreeing(row.swept, values)))


def _match_sweep(method: Method, rows: list[Method], presets: Presets) -> Method:
    """Choose a method's baseline among the rows of a sweep.

    Raises:
        InputError: Both sweep a key, and none of the rows has the method's value.
    """
    own, closest = _add_other_flow(method.swept), find_closest(method, rows, presets)
    for key in closest.swept.keys() & own.keys() - _list_agreeing(closest.swept, own):
        problem = f"no row of {closest.series!r} has the value {own[key]} for {key}"
        check(False, f"{method.name}: compared_with", problem, offer_names(rows))
    return closest


def _add_other_flow(values: Mapping[str, Any]) -> dict[str, Any]:
    """Let a value such as "flow.iterations" also stand for "crop_flow.iterations", and back."""
    others = {
        key.removeprefix("crop_") if key.startswith("crop_") else f"crop_{key}": value
        for key, value in values.items()
        if key.startswith(("flow.", "crop_flow."))
    }
    return others | dict(values)


def _list_agreeing(swept: Mapping[str, Any], values: Mapping[str, Any]) -> set[str]:
    """List the keys of `swept` that have the same value in `values`."""
    return {key for key in swept.keys() & values.keys() if is_same_value(swept[key], values[key])}
