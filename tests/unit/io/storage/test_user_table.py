"""A table as people save it gives the rows of a clean one, or a message with the line."""

import pytest

from flowpose.errors import InputError
from flowpose.io.storage.user_table import fold_heading, read_table
from flowpose.steps import read_first_frames


@pytest.fixture
def save(tmp_path):
    def write(text, encoding="utf-8"):
        (path := tmp_path / "my.csv").write_bytes(text.encode(encoding))
        return path

    return write


@pytest.mark.parametrize(
    "text",
    [
        "shot,first_frame\n1,0\n2,30\n",
        "\ufeffshot;first_frame;first_time_s\r\n1;0;0,0\r\n2;30;0,5",
        'first_frame\tnote\r0\ta, b; c\r30\t5" wide\r',
        'My cuts,,\n,,\n Shot , "First Frame" ,\n1, 0 ,\n\n,,\n2,0030,\n',
        "first_frame\nfirst_frame;shot\n0,0;1\n30,00;2\n",
        ',note,first_frame,note\n0,"two\nlines",0.0,"a, b"\n1,,30.0\n',
        "note,first_frame\nwide,0,\nclose,30,\n",
        "note,first_frame\na.mp4,0,\nb.mp4,30,\n",
        "first_frame\n0\t\t\n30\n",
        "sep=;\nFIRST_FRAME\n0\n30",
    ],
)
def test_every_spelling_gives_the_same_cuts(save, text):
    assert read_first_frames(save(text)) == [0, 30]


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("shot,first_frame\n1,0,29\n", "line 2: .*'29'"),
        ("title\nfirst_frame,First Frame\n0,0\n", "line 2: .*repeated"),
        ('first_frame,note\n0,"\n30,x\n', "line 2: a quote"),
        ('first_frame,note\n0,x\n30,"\n60,"\n', "line 3: a quote"),
        ('first_frame,note\n0,"a\nb"\n30,"', "line 4: a quote"),
        ('first_frame,note\n0,"' + "x" * 200_000, "line 2: .*quote"),
        ("first_frame\n1,200\n", "line 2: .*thousands"),
        ("first_frame;shot\n1.000;1\n", "line 2: .*'1.000'"),
        ("first_frame;shot\n30,5;1\n", "line 2: .*'30,5'"),
        ("first_frame\n-3\n", "line 2: .*'-3'"),
        ("time,first_frame,note\n0,0,\n1,5,30,\n", "line 3: .*4 cells.* 3"),
        ("time,first_frame,note\n1,5,30,\n", "line 2: .*4 cells.* 3"),
        ("who;first_frame;note\nAda; 2;30;\n", "line 2: .*4 cells.* 3"),
        ("who\tfirst_frame\tnote\na\t0\t\n\t2\t30\t\n", "line 3: .*4 cells.* 3"),
        ("last_frame\n3\n", "first_frame is missing"),
    ],
    ids=range(15),
)
def test_an_ambiguous_table_is_refused(save, text, message):
    with pytest.raises(InputError, match=f"my.csv.*{message}"):
        read_first_frames(save(text))


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16", "utf-16-le"])
def test_another_encoding_is_refused(save, encoding):
    with pytest.raises(InputError, match="as UTF-8"):
        read_first_frames(save("first_frame,note\n0,Höhe\n", encoding))


def test_a_single_column_keeps_its_commas(save):
    rows = read_table(save("video\na, b; c.mp4\nvideo\n"), "video", fold_heading)
    assert [row.cells for row in rows] == [{"video": "a, b; c.mp4"}, {"video": "video"}]
