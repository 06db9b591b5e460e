"""Decode the text files that users write."""

from flowpose.errors import InputError


def decode_text(content: bytes, file: object) -> str:
    """Decode UTF-8, without the byte order mark that spreadsheets and Windows put first.

    Args:
        content: The bytes of a text file.
        file: The name of the file, for the message.

    Raises:
        InputError: The file has another encoding.
    """
    try:
        return content.decode("utf-8-sig")
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise InputError(f"{file}, line {line}: the text is not UTF-8 (save it as UTF-8)") from None
