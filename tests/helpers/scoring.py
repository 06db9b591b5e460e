"""Computes the metrics from a part of what they can use. The rest is unknown."""

import numpy as np
from far_poses import UNSCALED

from flowpose.evaluation.metrics.flow import FLOW_METRICS, FlowCase
from flowpose.evaluation.metrics.metric import MetricValues
from flowpose.evaluation.metrics.pose import POSE_METRICS, PoseCase

# The metrics that need a true flow.
DENSE_METRICS = [m for m in FLOW_METRICS if m.span is None]


def pose_metrics(**known) -> dict[str, MetricValues]:
    """All metrics of a pose, by name. The arguments are fields of `PoseCase`."""
    n = len(next(iter(known.values())))
    unknown = dict.fromkeys(["joints_3d", "true_3d"], np.full((n, 14, 3), np.nan))
    unknown |= dict.fromkeys(["joints_2d", "true_2d", "keypoints"], np.full((n, 14, 2), np.nan))
    unknown["unturned_3d"] = known.get("joints_3d")
    case = PoseCase(**unknown | {"time": np.arange(n) / 10} | known)
    return {metric.name: MetricValues(metric.compute(case)) for metric in POSE_METRICS}


def flow_metrics(flows, **known) -> dict[str, MetricValues]:
    """All metrics of a flow, by name. The other arguments are fields of `FlowCase`."""
    n, shape = len(flows), flows[0].shape[:2]
    unknown = dict.fromkeys(["true_joints", "pose_joints"], np.full((n + 1, 14, 2), np.nan))
    unknown["frames"] = np.zeros((n + 1, *shape, 3), np.uint8)
    unknown["persons"] = np.zeros((n, *shape), bool)
    for t, true in enumerate(known.get("true_flows") or ()):
        unknown["persons"][t] = False if true.person is None else true.person
    case = FlowCase(flows, **unknown | {"crop": UNSCALED} | known)
    return {metric.name: MetricValues(metric.compute(case)) for metric in FLOW_METRICS}
