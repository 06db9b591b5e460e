"""Fuzz the unpickler. It may return or raise, but must never crash or touch the system.

python tests/unit/io/fuzz_pickles.py 10000
"""

import faulthandler
import io
import pickle
import random
import sys
import warnings
import zlib
from pathlib import Path

import numpy as np
import torch

from flowpose.io.pickles import _ALLOWED, _Unpickler

FORBIDDEN = ("open", "os.", "subprocess.", "exec", "compile", "socket.", "ctypes.", "shutil.")
VALID_OBJECTS = [
    {0: {0: {"a": np.arange(6.0).reshape(2, 3), "b": np.float32(2), "c": [224, None, "x"]}}},
    np.array([np.zeros(2), "text", None], object),
    [torch.arange(6.0).reshape(2, 3), torch.zeros(3)[1:]],
    {"t": (1, 2.5, True, b"bytes", 1 << 70), "n": np.array(["ab", "c"])},
]
OPCODES = [getattr(pickle, name) for name in dir(pickle) if name.isupper()]
OPCODES = [code for code in OPCODES if isinstance(code, bytes) and len(code) == 1]


VALUES = [0, -1, 7, 1 << 40, b"b", "f8", "O", b"\x01" * 8, (), (1,), None]
CONTAINER_OPCODES = [b"(", b"t", b"\x85", b"\x86", b"\x87", b"]", b"}"]
STACK_OPCODES = [b"R", b"b", b"0", b"2", b"a", b"s", b"q\x00", b"h\x00", b"\x81"]


def mutate(rng: random.Random, good: bytes) -> bytes:
    """A good pickle with bytes changed, removed, repeated or swapped."""
    data = bytearray(good)
    for _ in range(rng.randint(1, 6)):
        offset, n = rng.randrange(len(data)), rng.randint(1, 8)
        match rng.randrange(4):
            case 0:
                data[offset] = rng.randrange(256)
            case 1:
                del data[offset : offset + n]
            case 2:
                data[offset:offset] = data[offset : offset + n]
            case 3:
                data[offset : offset + 1] = rng.choice(OPCODES)
        data = data or bytearray(b".")
    return bytes(data)


def generate(rng: random.Random) -> bytes:
    """Opcodes that name what is allowed, with values that may or may not fit."""
    data = bytearray(b"\x80\x04")
    for _ in range(rng.randint(3, 30)):
        match rng.randrange(5):
            case 0:
                module, name = rng.choice(list(_ALLOWED))
                data += f"c{module}\n{name}\n".encode()
            case 1:
                data += pickle.dumps(rng.choice(VALUES), 2)[2:-1]
            case 2:
                data += rng.choice(CONTAINER_OPCODES)
            case _:
                data += rng.choice(STACK_OPCODES)
    return bytes(data + b".")


def audit(event: str, _: tuple) -> None:
    if auditing and event.startswith(FORBIDDEN):
        faulthandler.dump_traceback()
        raise SystemExit(f"a pickle triggered {event}")


faulthandler.enable()
# Printing a warning opens its source file, which the audit hook would report.
warnings.simplefilter("ignore")
auditing = False
n = int(sys.argv[1])
valid_pickles = [pickle.dumps(value, protocol) for value in VALID_OBJECTS for protocol in range(6)]
# Joblib writes arrays in another way.
JOBLIB = Path(__file__).parents[2] / "estimates" / "phalp.pkl"
valid_pickles += 4 * [zlib.decompress(JOBLIB.read_bytes())]
# Trigger lazy imports before the audit hook forbids opening files.
for good in valid_pickles:
    repr(_Unpickler(io.BytesIO(good), "good").load())
sys.addaudithook(audit)
n_loaded = 0
for seed in range(n):
    rng = random.Random(seed)
    data = mutate(rng, rng.choice(valid_pickles)) if seed % 2 else generate(rng)
    auditing = True
    try:
        repr(_Unpickler(io.BytesIO(data), "bad").load())
        n_loaded += 1
    except Exception:
        pass
    finally:
        auditing = False
print(f"{n} tried, {n_loaded} read")
