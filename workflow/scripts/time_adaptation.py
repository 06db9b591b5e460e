"""Time the guided method's flow on a few crops."""

import json

from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.opening import open_estimator
from flowpose.settings import FlowSettings
from flowpose.stages._timing import Sample, time_adaptation
from flowpose.storage.atomic import write_text
from flowpose.storage.frames_file import open_frames
from flowpose.storage.pose_file import read_first_estimate
from jobs import digest_network_code, get_cache, get_device, job, read_settings

inputs, device = snakemake.input, get_device(snakemake)

with job(snakemake), open_frames(inputs.frames) as frames:
    flow, weights = FlowSettings(**read_settings(inputs.network)), inputs.get("weights") or None
    sample, first = Sample.choose(frames), read_first_estimate(inputs.estimate, inputs.keypoints)
    fps = read_settings(inputs.estimator)["fps"]
    cache = Cache(get_cache(snakemake), digest_network_code(snakemake))
    with open_estimator(flow, weights, device, 1, cache) as estimator:
        timing = time_adaptation(sample, first, inputs.video, fps, estimator, flow)
    write_text(snakemake.output[0], json.dumps(timing))
