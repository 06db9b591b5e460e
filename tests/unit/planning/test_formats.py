"""What Snakemake knows of formats and metrics without importing them is true."""

import inspect

from flowpose.evaluation.metrics.names import METRIC_NAMES
from flowpose.evaluation.metrics.sequence import METRICS
from flowpose.formats import FILE_KEYS, FOLDER_KEYS, FORMATS


def test_a_reader_takes_the_keys_of_its_format():
    for item in (item for formats in FORMATS.values() for item in formats.values()):
        parameters = inspect.signature(item.load()).parameters
        assert list(parameters) == [*item.required, *item.optional], item
        optional = [key for key, value in parameters.items() if value.default is not value.empty]
        assert optional == list(item.optional), item
        paths = {key for key, value in parameters.items() if "Path" in str(value.annotation)}
        assert paths == parameters.keys() & {*FILE_KEYS, *FOLDER_KEYS}, item
        assert item.load().__doc__.startswith("Read "), item


def test_the_key_metrics_knows_every_metric():
    assert [metric.name for metric in METRICS] == METRIC_NAMES
