"""The classes and the splits of clips are never guessed."""

import pytest

from flowpose import InputError
from flowpose.io.datasets.class_labels import infer_class_labels, read_class_labels


@pytest.mark.parametrize(
    ("names", "labels", "splits"),
    [
        ("a b", [-1, -1], {}),
        ("walk/a golf/b", [1, 0], {}),
        ("10/a 2/b", [1, 0], {}),
        ("UCF-101/walk/a UCF-101/golf/b", [1, 0], {}),
        ("train/walk/a val_256/walk/a train/golf/b", [1, 1, 0], {"train": [0, 2], "val_256": [1]}),
        ("s1/train/golf/a s2/train/golf/b", [0, 0], {"s1_train": [0], "s2_train": [1]}),
    ],
)
def test_a_folder_is_a_class_below_its_split(names, labels, splits):
    found = infer_class_labels(names := names.split())
    assert list(found.labels.values()) == labels
    assert found.splits == {split: [names[n] for n in own] for split, own in splits.items()}


@pytest.mark.parametrize(
    ("names", "message"),
    [
        ("train/golf/a test/b", "train/golf/a.*test/b: "),
        ("golf/a stray", "golf/a.*stray: "),
        ("train/a test/b", "train/a: .*train"),
        ("TrainSet/a test_videos/b", "TrainSet/a: .*TrainSet"),
        ("train/golf/a test/unknown/b", "test/unknown/b: .*unknown"),
        ("golf/train/a walk/train/b", "golf/train/a: (?!.*golf).*train"),
        ("golf/anna/a walk/anna/b", "golf/anna/a: .*anna.*golf"),
        ("train/golf/a old/golf/a", r"old/golf/a: .*golf.*\bold\b"),
        ("a_b/c/train/golf/a a/b_c/train/golf/a", "a_b/c/train/golf/a: .*splits"),
    ],
)
def test_a_tree_that_can_be_read_in_two_ways_is_refused(names, message):
    with pytest.raises(InputError, match=f"{message}.*--labels"):
        infer_class_labels(names.split())


@pytest.fixture
def read(tmp_path):
    def read(text):
        (tmp_path / "labels.csv").write_text(text.replace("|", "\r\n"), "utf-8-sig")
        return read_class_labels(tmp_path / "labels.csv", ["a", "x/b.1", "c"])

    return read


def test_a_table_gives_the_classes_also_of_clips_that_are_not_there(read, caplog):
    rows = 'a.avi,"jump, high",train|a,"jump, high",test2||./x/b.1,walk|gone,golf,train'
    classes, labels, splits = read(f"name, class, split|{rows}")
    assert classes == ["golf", "jump, high", "walk"] and labels == {"a": 1, "x/b.1": 2, "c": -1}
    assert splits == {"test2": ["a"], "train": ["a"]}
    assert [message.split()[-1] for message in caplog.messages] == ["c", "gone"]


def test_a_name_may_be_spelt_as_on_another_system(tmp_path, caplog):
    """macOS stores an accent apart from its letter. Windows has backslashes, and ignores case."""
    names = ["e\u0301pe\u0301e/a", "golf/b", "golf/\xe9"]
    rows = "name,class\n\xe9p\xe9e/a.avi,\xe9p\xe9e\nGolf\\b.AVI,golf\ngolf/e\u0301,e\u0301p\xe9e"
    (tmp_path / "labels.csv").write_text(rows, "utf-8")
    classes, labels, _ = read_class_labels(tmp_path / "labels.csv", names)
    assert list(labels.values()) == [1, 0, 1] and not caplog.text
    assert infer_class_labels(names).classes == classes == ["golf", "\xe9p\xe9e"]


def test_numbers_are_their_own_labels(read):
    classes, labels, _ = read("class,name|10.0,a|02,x/b.1|-1,c")
    assert labels == {"a": 10, "x/b.1": 2, "c": -1} and classes == list(map(str, range(11)))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "name, class"),
        ("name,class,splits|a,golf,train", "name, class, splits"),
        ("name,class|a,golf|a.avi,walk", r"row 2: .*\ba\b.*'golf'.*'walk'"),
        ("name,class|a,jump, high", "row 1: .*comma"),
        ("name,class|a,1|c,NA", r"\bNA\b"),
        ("name,class|,golf", "row 1: .*name"),
        ("name,class,split|a,golf,train test", "row 1: .*'train test'"),
        ("name,class,split|a,golf,all", "row 1: .*'all'"),
        ("name,class|ucf/a,golf", r"\ba\)"),
    ],
)
def test_a_wrong_table_is_refused(read, text, message):
    with pytest.raises(InputError, match=f"labels.csv.*{message}"):
        read(text)


def test_splits_that_would_share_a_file_on_windows_are_refused(read):
    with pytest.raises(InputError, match="Train, train: "):
        read("name,class,split|a,golf,Train|c,golf,train")
