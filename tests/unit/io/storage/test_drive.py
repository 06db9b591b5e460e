"""Google Drive, simulated by a local server: gdown's own code reads its pages."""

from types import SimpleNamespace

import pytest
from web import cut, page, status

from flowpose.errors import FlowposeError
from flowpose.io.storage.download import fetch, fetch_download
from flowpose.io.storage.manifest import extract_member

ROOT, S9, S11, ONE, TWO = (letter * 33 for letter in "rabyz")
LINK = '<a href="https://drive.google.com/file/d/{}/view">{}</a>'
FOLDER = '<a href="https://drive.google.com/drive/folders/{}">{}</a>'
QUOTA = page(
    '<html><p class="uc-error-caption">Sorry</p>\n<p class="uc-error-subcaption">'
    "Too many users have viewed or downloaded this file recently.</p></html>"
)
NOTICE = page("<title>Google Drive</title>Try again later.")
LISTING, FILE = "/drive.google.com/embeddedfolderview?id=", "/drive.google.com/uc?id="
FIRST, SECOND = "S9/a & 1.npz", "S11/a & 1.npz"
REMEDY = rf"folders/{ROOT} in a browser.*`gdrive: {ROOT}`.*`folder: .*metro_estimates_h36m"


@pytest.fixture(autouse=True)
def pauses(monkeypatch):
    """The seconds of each pause, which takes no time."""
    seconds = []
    monkeypatch.setattr("flowpose.io.storage.drive.time", SimpleNamespace(sleep=seconds.append))
    return seconds


@pytest.fixture
def drive(web):
    """A folder with two subfolders, of a file each."""
    for folder_id, name, links in (
        (ROOT, "metro", FOLDER.format(S9, "S9") + FOLDER.format(S11, "S11")),
        (S9, "S9", LINK.format(ONE, "a &amp; 1.npz")),
        (S11, "S11", LINK.format(TWO, "a &amp; 1.npz")),
    ):
        web.files[LISTING + folder_id] = f"<title>{name}</title>{links}".encode()
    for name in (ONE, TWO):
        web.files[FILE + name] = name.encode()
    return web


@pytest.mark.slow
@pytest.mark.parametrize("fault", [QUOTA, NOTICE, status(429), cut(9)])
def test_a_failure_is_repeated_after_a_pause(drive, tmp_path, files_under, pauses, fault):
    drive.faults = {LISTING + ROOT: [status(500), NOTICE], FILE + TWO: [fault] * 5}
    files = fetch(tmp_path, gdrive=ROOT)
    assert [file.read_text() for file in files] == [ONE, TWO]
    assert files_under(tmp_path) == [SECOND, FIRST]
    assert pauses == [5, 15, 5, 15, 45, 120, 300]


@pytest.mark.slow
def test_sixty_files_arrive_although_drive_throttles_after_every_third(drive, tmp_path, pauses):
    ids = [f"{n:033}" for n in range(60)]
    links = "".join(LINK.format(id_, id_) for id_ in ids)
    drive.files[LISTING + ROOT] = f"<title>metro</title>{links}".encode()
    drive.files |= {FILE + id_: id_.encode() for id_ in ids}
    drive.faults = {FILE + id_: [QUOTA] for id_ in ids[3::3]}
    assert [file.read_text() for file in fetch(tmp_path, gdrive=ROOT)] == ids
    assert pauses == [5] * 19


def test_a_refused_file_leaves_the_others_and_is_fetched_later(drive, tmp_path, files_under):
    drive.faults[FILE + ONE] = [QUOTA] * 7
    with pytest.raises(FlowposeError, match=rf"1 of 2 files .*{tmp_path}.*Too many .*{REMEDY}"):
        fetch(tmp_path, gdrive=ROOT)
    assert files_under(tmp_path) == [SECOND]
    (tmp_path / SECOND).write_text("by hand")
    assert [file.read_text() for file in fetch(tmp_path, gdrive=ROOT)] == [ONE, "by hand"]


def test_an_empty_listing_is_refused(drive, tmp_path):
    manifest = tmp_path / "fetched/VERIFIED.sha256"
    drive.faults[LISTING + ROOT] = [NOTICE] * 3
    with pytest.raises(FlowposeError, match=rf"has 0 files: the listing is empty .*{REMEDY}"):
        fetch_download(manifest, {"gdrive": ROOT})
    assert not manifest.exists()


def test_an_empty_subfolder_is_listed_again_and_then_refused(drive, tmp_path, pauses, capsys):
    drive.faults[LISTING + S11] = [NOTICE] * 5
    with pytest.raises(FlowposeError, match=rf"subfolder is empty: S11 .*{REMEDY}"):
        fetch(tmp_path, gdrive=ROOT)
    assert [file.read_text() for file in fetch(tmp_path, gdrive=ROOT)] == [ONE, TWO]
    assert pauses == [5, 15] * 2 and capsys.readouterr().out == ""


def test_a_subfolder_may_have_only_folders_but_none_of_them_may_be_empty(drive, tmp_path):
    """Both innermost folders have the same name."""
    for name, outer, inner, file in ("S9", S9, "c" * 33, ONE), ("S11", S11, "d" * 33, TWO):
        link = FOLDER.format(inner, "a b")
        drive.files[LISTING + outer] = f"<title>{name}</title>{link}".encode()
        drive.files[LISTING + inner] = f"<title>a b</title>{LINK.format(file, 'c.npz')}".encode()
    assert [file.read_text() for file in fetch(tmp_path, gdrive=ROOT)] == [ONE, TWO]
    drive.faults[LISTING + inner] = [NOTICE] * 3
    with pytest.raises(FlowposeError, match=r"subfolder is empty: .*S11"):
        fetch(tmp_path, gdrive=ROOT)


def test_without_a_network_the_files_are_counted(no_network, tmp_path):
    (tmp_path / "a.npz").touch()
    with pytest.raises(FlowposeError, match=rf"has 1 file: .*unreachable.*{REMEDY}"):
        fetch(tmp_path, gdrive=ROOT)


def test_a_later_listing_may_add_a_part_but_not_lose_one(drive, tmp_path):
    manifest, download = tmp_path / "fetched/VERIFIED.sha256", {"gdrive": ROOT}
    drive.faults[LISTING + ROOT] = [only_s9 := page(f"<title>m</title>{FOLDER.format(S9, 'S9')}")]
    fetch_download(manifest, download)
    with pytest.raises(FlowposeError, match=f"no file .*delete {manifest}, and run"):
        extract_member(manifest, SECOND, tmp_path)
    manifest.unlink()
    fetch_download(manifest, download)
    assert extract_member(manifest, SECOND, tmp_path)[0].read_text() == TWO
    drive.faults[LISTING + ROOT] = [only_s9]
    with pytest.raises(FlowposeError, match="changed since the first download"):
        fetch_download(manifest, download)
