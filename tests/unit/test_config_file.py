"""A config past the limits, or one that YAML would misread, is refused with its cause."""

import subprocess
import sys

import pytest
from PIL import Image
from plans import read_dataset, touch

from flowpose import limits
from flowpose.errors import InputError
from flowpose.frames.frame_selection import check_crop
from flowpose.frames.video.decoding import probe_video
from flowpose.geometry.frames import CropTransform
from flowpose.settings.config_file import parse_config
from tools import ROOT

BOMB = "a0: &a0 [x, x]\n" + "".join(
    f"a{n + 1}: &a{n + 1} [{', '.join([f'*a{n}'] * 9)}]\n" for n in range(12)
)


@pytest.mark.parametrize(
    ("content", "message"),
    [
        (b"cuts: [0010]", "cuts.0: .*0010.*octal"),
        (b"sequences:\n  0030: {}", "0030 in line 2"),
        (b"custom: &a {x: *a}", "custom: nested"),
        (b"custom: " + b"[" * 60 + b"]" * 60, "custom: nested"),
        (b"custom: " + b"[" * 600 + b"]" * 600, "nested"),
        (BOMB.replace("x", "x" * 500).encode(), "aliases"),
        (b"#" * (limits.MAX_CONFIG_CHARACTERS + 1), "5,000,000 characters"),
        ("a: 1\nnote: Höhe".encode("cp1252"), "line 2: .*save it as UTF-8"),
        ("a: 1".encode("utf-16"), "save it as UTF-8"),
        (b"a: 1\nframes: {step: 2\nfps: 3\n", "line 3: not valid YAML.*line 2"),
        (b"dataset: 2024-13-01", "quotes"),
        (b"finetunings: {fast: {seed: [1:5]}}", "fast.seed.0: .*1:5.*base 60"),
        (b"frames: {count: 1:30}", "frames.count: .*base 60"),
        (b"flows: {start: {iterations: 2:12}}", "base 60"),
        (b"fps: 1:2.5", "fps: .*base 60"),
    ],
    ids=range(15),
)
def test_a_config_is_refused_with_the_cause(content, message):
    with pytest.raises(InputError, match=f"^my.yaml.*{message}"):
        parse_config(content, "my.yaml")


def test_a_time_may_have_minutes():
    values = parse_config(b"frames: {start: 1:30, end: 1:02:03.5}\nnote: '16:9'", "my.yaml")
    assert values == {"frames": {"start": 90, "end": 3723.5}, "note": "16:9"}


def test_harmless_zeros_aliases_and_a_byte_order_mark_pass():
    content = "\ufeffa: &a [0, 007, 0.10, 010.5, '0030']\nb: *a".encode()
    values = [0, 7, 0.1, 10.5, "0030"]
    assert parse_config(content, "") == {"a": values, "b": values}


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"methods": [{"algorithm": "paper", "cycles": [1, 101]}]}, "cycles: .*100"),
        ({"frames": {"max_side": 16_385}}, "max_side: .*16384"),
        ({"crop": [0, 0, 10, 16_385]}, "crop: .*16384"),
    ],
)
def test_a_key_past_its_limit_is_refused(tmp_path, keys, message):
    touch(video := str(tmp_path / "a.mp4"))
    with pytest.raises(InputError, match=message):
        read_dataset({"videos": video} | keys)


def test_frames_past_the_limit_are_refused(tmp_path):
    Image.new("RGB", (16_386, 2)).save(tmp_path / "0.png")
    for path, fps in (tmp_path, 30), (tmp_path / "0.png", None):
        with pytest.raises(InputError, match="16386 x 2 px is past the limit"):
            probe_video(path, fps=fps)


def test_the_limit_holds_for_the_height_after_scaling():
    def scale_to(width):
        check_crop("a.mp4", (16, 512), CropTransform.from_video_size((16, 512), None, width))

    scale_to(512)
    with pytest.raises(InputError, match=r"a.mp4: .*513 x 16416 px.*16384"):
        scale_to(513)


def test_a_missing_space_after_a_colon_is_named(tmp_path):
    touch(video := str(tmp_path / "a.mp4"))
    with pytest.raises(InputError, match=r"count:5: .*space"):
        read_dataset({"videos": video} | parse_config(b"frames: {count:5}", ""))


def test_a_number_that_arrives_as_text_is_decimal(tmp_path):
    touch(video := str(tmp_path / "a.mp4"))
    assert read_dataset({"videos": video, "cuts": ["0030", "0080"]}).config.cuts == [30, 80]


def test_the_launcher_checks_a_config_before_snakemake_parses_it(tmp_path):
    (tmp_path / "my.yaml").write_text("custom: &a {x: *a}")
    command = [sys.executable, "-m", "launching.calm", "--configfile", "my.yaml"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert done.stderr.startswith("my.yaml: custom: nested")


def test_the_docs_state_the_limits():
    page = (ROOT / "docs/reference/config.md").read_text()
    text = page.partition("## Limits")[2].partition("\n#")[0]
    for name, value in vars(limits).items():
        assert not name.startswith("MAX_") or f" {value:,} " in text, name
