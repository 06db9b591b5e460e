"""The introduction of the report, as docutils reads it."""

from pathlib import Path
from types import SimpleNamespace

from docutils.core import publish_parts
from jinja2 import Template

TEXT = Path(__file__).parents[3] / "workflow" / "report" / "workflow.rst"
CONFIG = {
    "dataset": "mine",
    "human36m": None,
    "sequences": {"walk": {}, "run": {}},
    "rows": {"initial estimate": {"estimator": "my_"}, "paper": {"flow": "raft", "cycles": 2}},
}


def introduction(**changes):
    """The text without its tags; what is wrong in it raises."""
    # These are the options of Snakemake.
    template = Template(TEXT.read_text(), trim_blocks=True, lstrip_blocks=True)
    text = template.render(snakemake=SimpleNamespace(config=CONFIG | changes))
    settings = {"halt_level": 2, "report_level": 2}
    return publish_parts(text, writer="pseudoxml", settings_overrides=settings)["whole"]


def test_names_that_end_in_an_underscore_are_not_links():
    # What a folder's name cannot have becomes one.
    text = introduction(dataset="walks_", sequences={"clip _1_": {}, "läufer_": {}})
    assert "walks_" in text and "clip _1_, läufer_" in text


def test_a_methods_name_is_not_markup():
    name = "a** `b <http://c.org>`_ |d| [1]_ :raw:`e` \\"
    text = introduction(rows={f"{name}\n\n.. raw:: html": {"flow": "raft"}})
    assert f"{name} .. raw:: html:" in text
    assert text.count("<reference") == 1


def test_the_data_and_the_methods_are_items_of_a_list():
    assert introduction().count("<list_item>") == 3
