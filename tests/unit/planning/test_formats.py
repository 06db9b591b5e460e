"""What Snakemake knows of formats and metrics without importing them is true."""

import inspect

from flowpose.evaluation.metrics.names import METRIC_NAMES
from flowpose.evaluation.metrics.sequence import METRICS
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, FORMATS
from flowpose.settings import ESTIMATE_KINDS


def test_a_reader_takes_the_keys_of_its_format():
    formats = [(kind, item) for kind in FORMATS for item in FORMATS[kind].values()]
    for kind, item in formats:
        parameters = dict(inspect.signature(item.load()).parameters)
        # The key `frames` is part of the timeline.
        has_timeline = kind in ESTIMATE_KINDS or "frames" in item.optional
        assert bool(parameters.pop("timeline", None)) == has_timeline, item
        optional = [key for key, value in parameters.items() if value.default is not value.empty]
        # A reader of both the pose and the keypoints has the keys of both.
        keys = {
            key for _, other in formats if other.reader == item.reader for key in other.optional
        }
        assert set(optional) == keys - {"frames"}, item
        assert list(parameters) == [*item.required, *optional], item
        paths = {key for key, value in parameters.items() if "Path" in str(value.annotation)}
        assert paths == parameters.keys() & {*FILE_KEYS, *FOLDER_KEYS}, item
        assert item.load().__doc__.startswith("Read "), item


def test_the_key_metrics_knows_every_metric():
    assert [metric.name for metric in METRICS] == METRIC_NAMES
