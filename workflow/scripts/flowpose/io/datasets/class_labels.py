"""Determine the action class and the split (train, test, ...) of each clip in a data set.

Both come either from a CSV file or from the names of the clips' folders. They go into the
annotation files that flowpose exports for training an action classifier with MMAction2.
"""

import csv
import logging
import re
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path, PurePosixPath
from typing import NamedTuple
from unicodedata import normalize

from flowpose._utils.messages import name_some
from flowpose.errors import check, wrap_parse_errors
from flowpose.io.video.file_names import drop_suffix, fold_name, trim_name

# MMAction2 gives this label to a clip without one.
NO_LABEL = -1
# The usual names of a split's folder, such as train, test1 or val_256.
_SPLIT = re.compile(
    r"(train(ing)?|val(id|idation)?|trainval|test(ing)?|dev|eval)"
    r"[\W_]*(set|split|data|videos?|clips|frames)?[\W\d_]*",
    re.IGNORECASE,
)
# A class that is a number is used as the label. pandas writes 2 as 2.0 if a cell is empty.
_NUMBER = re.compile(r"-1(\.0)?|[0-9]{1,5}(\.0)?")

_log = logging.getLogger(__name__)


class ClassLabels(NamedTuple):
    """The action classes and the splits (train, test, ...) of the clips in a data set.

    Attributes:
        classes: The class names. The position of a name in this list is its integer label.
        labels: The integer label of each clip, by the clip's name. A clip without a class has -1.
        splits: The names of the clips in each split, by the split's name.
    """

    classes: list[str]
    labels: dict[str, int]
    splits: dict[str, list[str]]


def infer_class_labels(names: list[str]) -> ClassLabels:
    """Infer the action class and the split of each clip from the folders that contain it.

    The clip `train/golf/a` gets the class "golf" and the split "train". The folder of the split is
    optional, and is recognised by a usual name such as train, val or test.

    Args:
        names: The paths of the clips below the data set's folder, without their suffixes.

    Returns:
        The sorted class names, the integer label of each clip, and the clips of each split.

    Raises:
        InputError: The folder structure is ambiguous. For example, the clips are at different
            depths, or a folder could name either a class or a split.
    """
    # macOS may store an accent apart from its letter. That must not change the labels.
    folders = {name: PurePosixPath(normalize("NFC", name)).parent for name in names}
    remedy = "put each clip into a folder of its class, or give a CSV file with --labels"
    depths = {len(folder.parts): name for name, folder in folders.items()}
    problem = "the clips are at different folder depths, so their classes cannot be inferred"
    check(len(depths) < 2, " and ".join(depths.values()), problem, remedy)
    above = {folder.parent for folder in folders.values()}
    splits = defaultdict(list)
    for name, folder in folders.items():
        problem = f"the folder {folder.name} could name either a split or a class"
        check(not _SPLIT.fullmatch(folder.name), name, problem, remedy)
        if _SPLIT.fullmatch(folder.parent.name):
            splits["_".join(folder.parent.parts)].append(name)
        else:
            problem = f"the clip's class could be either {folder.name} or {folder.parent.name}"
            check(len(above) == 1, name, problem, remedy)
    check(len(splits) in (0, len(above)), names[0], "two splits would get the same name", remedy)
    trained = {f.name for f in folders.values() if f.parent.name.lower().startswith("train")}
    for name, folder in folders.items():
        problem = f"the folder {folder.name} may not be a class, as the training split lacks it"
        check(folder.name in trained or not (splits and trained), name, problem, remedy)
    classes = sorted({folder.name for folder in folders.values()} - {""})
    classes = sorted(classes, key=int) if all(map(str.isdecimal, classes)) else classes
    return _collect(names, classes, {name: path.name for name, path in folders.items()}, splits)


def read_class_labels(path: Path | str, names: list[str]) -> ClassLabels:
    """Read the action class and the splits of each clip in a data set from a CSV file.

    A clip that belongs to several splits has one row for each. Classes get their integer labels in
    alphabetical order. If all classes in the file are numbers, these numbers are the labels. A
    warning lists the clips that are missing from the file, and another one lists the rows that
    match no clip.

    Args:
        path: A CSV file with the columns `name`, `class` and optionally `split`.
        names: The paths of the clips below the data set's folder, without their suffixes. The names
            in the file may include a video suffix.

    Returns:
        The class names, the integer label of each clip, and the clips of each split.

    Raises:
        InputError: The file is invalid, or none of its names matches a clip.
    """
    with wrap_parse_errors(path, "a CSV file in UTF-8"):
        text = normalize("NFC", Path(path).read_text("utf-8-sig"))
        reader = csv.DictReader(text.splitlines(), restval="")
        columns = reader.fieldnames = [name.strip() for name in reader.fieldnames or ()]
        rows = list(reader)
    problem = f"expected the columns name, class and perhaps split, found {', '.join(columns)}"
    check(set(columns) - {"split"} == {"name", "class"}, path, problem, "correct the header line")
    clips, class_of = {fold_name(name): name for name in names}, dict[str, str]()
    splits: dict[str, dict[str, None]] = defaultdict(dict)
    for number, row in enumerate(rows, 1):
        where = f"{path}, row {number}"
        check(None not in row, where, "too many cells", "put quotes around a text with a comma")
        name, kind, split = (row.get(key, "").strip() for key in ("name", "class", "split"))
        check(name, where, "the name is empty", "enter the clip's name, or delete the row")
        if fold_name(name) not in clips:
            name = trim_name(drop_suffix(PurePosixPath(name.replace("\\", "/"))).as_posix())
        name = clips.get(fold_name(name), name)
        if _NUMBER.fullmatch(kind):
            kind = "" if float(kind) == NO_LABEL else str(int(float(kind)))
        problem = f"{name} has two different classes, {class_of.get(name)!r} and {kind!r}"
        check(class_of.setdefault(name, kind) == kind, where, problem, "keep only one of them")
        problem, remedy = f"a split cannot be called {split!r}", "give each split a row of its own"
        check(split != "all", where, problem, "that name is reserved for the list of all clips")
        check(re.fullmatch(r"[\w.-]*", split), where, problem, remedy)
        if split:
            splits[split][name] = None

    remedy = f"a name is the path below the data set's folder, such as {names[0]}"
    check(class_of.keys() & names, path, "no name in the file matches a clip", remedy)
    if missing := [name for name in names if name not in class_of]:
        _log.warning("%s: these clips have no row, and so no class: %s", path, name_some(missing))
    if absent := sorted(class_of.keys() - names):
        _log.warning("%s: these names match no clip and are ignored: %s", path, name_some(absent))
    classes = sorted(set(class_of.values()) - {""})
    if any(map(_NUMBER.fullmatch, classes)):
        texts = [kind for kind in classes if not _NUMBER.fullmatch(kind)]
        problem = f"the classes mix numbers with names: {name_some(texts)}"
        check(not texts, path, problem, "use only numbers or only names in the column `class`")
        classes = list(map(str, range(max(map(int, classes)) + 1)))
    members = {split: [name for name in names if name in own] for split, own in splits.items()}
    return _collect(names, classes, class_of, members)


def _collect(
    names: list[str],
    classes: list[str],
    class_of: Mapping[str, str],
    splits: Mapping[str, list[str]],
) -> ClassLabels:
    """Assign each clip the integer label of its class, and bundle the labels with the splits.

    Raises:
        InputError: Two splits have names that differ only in case.
    """
    problem = "each split gets a file, so their names must differ in more than their case"
    check(len(set(map(fold_name, splits))) == len(splits), ", ".join(splits), problem, "rename one")
    numbers = {kind: n for n, kind in enumerate(classes)}
    labels = {name: numbers.get(class_of.get(name, ""), NO_LABEL) for name in names}
    return ClassLabels(classes, labels, dict(sorted(splits.items())))
