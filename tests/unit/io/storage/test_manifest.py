import subprocess
import zipfile

import pytest

from flowpose.errors import FlowposeError, InputError
from flowpose.io.storage.manifest import check_folder, extract_member, write_manifest


@pytest.mark.parametrize("damage", [lambda path: path.unlink(), lambda path: path.write_text("x")])
def test_a_file_that_is_missing_or_has_changed_is_named(tmp_path, damage):
    files = [tmp_path / "a b", tmp_path / "deep" / "é.json"]
    files[1].parent.mkdir()
    for file in files:
        file.write_text("content")
    manifest = tmp_path / "FOLDER.sha256"
    write_manifest(manifest, files)
    check_folder(manifest)
    subprocess.run(["sha256sum", "--check", manifest.name], cwd=tmp_path, check=True)
    damage(files[1])
    with pytest.raises(FlowposeError, match=r"deep/é.json: .*FOLDER.sha256"):
        check_folder(manifest)


@pytest.fixture
def download(tmp_path):
    """A download of a file and a package, which has a link and names that lead out of a folder."""
    folder = tmp_path / "fetched"
    (folder / "S9").mkdir(parents=True)
    (folder / "S9" / "Walking 1.npz").write_bytes(b"walking")
    link = zipfile.ZipInfo("package/link")
    link.external_attr = 0o120777 << 16
    with zipfile.ZipFile(folder / "package.whl", "w", zipfile.ZIP_DEFLATED) as archive:
        archive.mkdir("package/empty")
        archive.writestr("package/weights.pth", b"weights" * 100)
        archive.writestr("package/deep/a.json", b"{}")
        archive.writestr(link, "/etc/passwd")
        archive.writestr("../evil", b"evil")
        archive.writestr("package/../../../evil", b"evil")
        archive.writestr("/absolute", b"absolute")
    manifest = folder / "VERIFIED.sha256"
    write_manifest(manifest, [folder / "package.whl", folder / "S9" / "Walking 1.npz"])
    return manifest


@pytest.mark.parametrize(
    ("member", "files"),
    [
        ("S9/Walking 1.npz", {"S9/Walking 1.npz": b"walking"}),
        ("S9", {"S9/Walking 1.npz": b"walking"}),
        ("package/weights.pth", {"package/weights.pth": b"weights" * 100}),
        ("package/deep", {"package/deep/a.json": b"{}"}),
    ],
)
def test_a_file_or_folder_is_copied_or_unpacked(tmp_path, download, files_under, member, files):
    target = tmp_path / "target"
    assert extract_member(download, member, target) == [target / name for name in files]
    assert {name: (target / name).read_bytes() for name in files_under(target)} == files


def test_everything_is_unpacked_inside_the_folder_and_without_links(
    tmp_path, download, files_under
):
    target = tmp_path / "target"
    before = files_under(tmp_path)
    copies = extract_member(download, ".", target)
    assert set(copies) >= {target / "S9" / "Walking 1.npz", target / "package" / "deep" / "a.json"}
    assert all(copy.resolve().is_relative_to(target) for copy in copies)
    assert (target / "package" / "link").read_text() == "/etc/passwd"
    assert [name for name in files_under(tmp_path) if not name.startswith("target/")] == before


def test_a_file_that_is_not_in_a_download_is_named(tmp_path, download):
    with pytest.raises(InputError, match=r"fetched: .*weights.pth"):
        extract_member(download, "weights.pth", tmp_path)


def test_an_archive_that_is_damaged_is_named_with_the_remedy(tmp_path, download):
    archive = download.parent / "package.whl"
    content = bytearray(archive.read_bytes())
    content[content.index(b"weights.pth") + 20] ^= 1
    for damaged in (content, b"<html>Sign in</html>"):
        archive.write_bytes(damaged)
        with pytest.raises(FlowposeError, match=r"package.whl: .*damaged.*/fetched\b"):
            extract_member(download, "package/weights.pth", tmp_path)
