"""Recognise the formats that users give in place of those that flowpose reads.

Such a file is intact, so a message must not send its owner to download it again.
"""

import re

from flowpose.errors import Message

# How each kind of file begins.
_SIGNATURES: dict[bytes, Message] = {
    rb"PK.*/constants\.pkl": "a TorchScript model",
    rb"PK\x03\x04.{26}[^\0]{1,200}?\.npy": "NumPy's npz",
    rb"PK\x03\x04": "a zip archive",
    rb"\x1f\x8b": "a gzip archive",
    rb".{257}ustar": "a tar archive",
    rb"\x89HDF": "HDF5, as in .h5 and .flo5",
    rb"\x93NUMPY": "NumPy's npy",
    rb"P[Ff]\s": "PFM, as in .pfm",
    rb"\x08.\x12": "an ONNX model",
    rb"\x80[\x02-\x05]": "a plain pickle",
    rb"version https://git-lfs": "a pointer of Git LFS, in place of the real file",
    rb"(?i)\s*<(!doctype|html)": "a web page, in place of the real file",
    rb"": "of an unknown kind",
}


def name_kind(content: bytes) -> Message:
    r"""Name the format of a file's bytes, for a message.

    Examples:
        >>> name_kind(b"PF\n640 480\n-1\n")
        'PFM, as in .pfm'
    """
    return next(kind for start, kind in _SIGNATURES.items() if re.match(start, content, re.DOTALL))
