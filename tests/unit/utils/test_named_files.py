"""Which files count as inputs of a user's code, although no key lists them."""

from pathlib import Path

import pytest

from flowpose.io.storage.user_files import digest_network, list_user_files

FILES = [
    "w.pt",
    "out.npy",
    "gain.txt",
    "log.txt",
    "net/own.pth",
    "ckpt/a.safetensors",
    "hf/config.json",
]
BUILD = "def build():\n    "


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for path in map(Path, FILES):
        path.parent.mkdir(exist_ok=True)
        path.write_text("old")
    Path("net/paths.py").write_text("OUT = 'out.npy'\ndef keep(x, path):\n    np.save(path, x)")


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("X = torch.load('w.pt'); Y = torch.load('missing.pt')", "w.pt"),
        ("WEIGHTS = {'a': 'w.pt'}", "w.pt"),
        (BUILD + "torch.load(Path(__file__).parent / 'own.pth')", "net/own.pth"),
        (BUILD + "load_file(os.path.join('ckpt', 'a.safetensors'))", "ckpt/a.safetensors"),
        ("D = Path('ckpt')\n" + BUILD + "n = 'a'; f(D / f'{n}.safetensors')", "ckpt/a.safetensors"),
        (BUILD + "np.loadtxt('gain.txt'); print('log.txt')", "gain.txt"),
        (BUILD + "Model.from_pretrained('hf'); os.listdir('ckpt')", "hf/config.json"),
        (BUILD + "w = torch.load('w.pt'); np.save('out.npy', w)", "w.pt"),
        (BUILD + "pickle.dump(1, open('out.npy', 'wb')); open('w.pt', 'rb')", "w.pt"),
        (BUILD + "Path('out.npy').write_bytes(b'')", ""),
        ("from paths import OUT, keep\n" + BUILD + "keep(1, OUT)", ""),
        ("import paths\n" + BUILD + "paths.keep(1, path=paths.OUT)", ""),
        ("def read(path):\n    torch.load(path)\ndef put(path='out.npy'):\n    np.save(path, 1)\n"
         + BUILD + "read('w.pt'); put()", "w.pt"),
        ("class Net:\n    def __init__(self, to):\n        self.to = to\n"
         "    def forward(self, x):\n        np.save(self.to, x)\n" + BUILD + "Net('out.npy')", ""),
        ("W = 'w.pt'\ndef train():\n    torch.save(1, W)\n" + BUILD + "torch.load(W).train(False)"
         "\nif __name__ == '__main__':\n    train()", "w.pt"),
        (BUILD + "p = 'x'; p = p + p; p = Path(p).parent; load(p)", ""),
    ],
)  # fmt: skip
def test_what_the_code_loads_is_an_input_and_what_it_writes_is_not(code, expected):
    Path("net/model.py").write_text(code)
    found = list_user_files("flow", "net/model.py:build", [])
    assert [path for path in found if not path.endswith(".py")] == expected.split()


def test_replaced_weights_change_the_hash():
    Path("net/model.py").write_text(BUILD + "np.save('out.npy', torch.load('w.pt'))")
    before = digest_network("net/model.py:build", [])
    Path("out.npy").write_text("new")
    assert digest_network("net/model.py:build", []) == before
    Path("w.pt").write_text("new")
    assert dict(digest_network("net/model.py:build", []).items() - before.items()).keys() == {
        "w.pt"
    }
