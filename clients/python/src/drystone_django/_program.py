"""Works out how to start this program again, although it may have changed its directory since.

The program is a script, a module under -m, or a directory or an archive with a __main__.py. The
launcher in an archive may have replaced both sys.argv[0] and the module __main__.
"""

import contextlib
import itertools
import os
import sys
import sysconfig
from pathlib import Path


def read_command_line() -> list[str]:
    """Return this process's command line, with the options of Python itself, such as -u."""
    arguments = sys.orig_argv[1:]
    if sys.argv[0] in arguments:
        position = arguments.index(sys.argv[0])
    else:
        position = len(arguments) - len(sys.argv)
    if position >= 0 and not is_module(arguments, position):
        arguments[position] = find_program(arguments[position])
    return [sys.executable, *arguments]


def read_environment() -> dict[str, str]:
    """Return the environment, with the variables that the program has removed since its start.

    A worker needs them too: pex removes PEX_MODULE, for example. Only Linux records them.
    """
    entries = []
    with contextlib.suppress(OSError):
        entries = os.fsdecode(Path("/proc/self/environ").read_bytes()).split("\0")
    pairs = (entry.partition("=") for entry in entries)
    initial = {name: value for name, separator, value in pairs if name and separator}
    return initial | dict(os.environ)


def is_module(arguments: list[str], position: int) -> bool:
    """Report whether an argument names a module, as in "-m shop", "-um shop" and "-mshop"."""
    option = arguments[position - 1] if position else ""
    follows_option = option.startswith("-") and option.endswith("m")
    return follows_option or arguments[position].startswith("-m")


def find_program(given: str) -> str:
    """Return the absolute path of the script, directory or archive that Python was given."""
    if os.path.isabs(given):
        return given
    main = sys.modules["__main__"]
    file = Path(getattr(main, "__file__", None) or "")
    names = [name for name in Path(os.path.normpath(given)).parts if name != ".."]
    if not names:
        return str(file.parent) if file.name == "__main__.py" else given
    for path in file, *file.parents, *map(Path, sys.path):
        is_program = path.is_file() or (path / "__main__.py").is_file()
        parts = Path(os.path.normpath(path)).parts
        if is_program and path.is_absolute() and list(parts[-len(names):]) == names:
            return str(path)
    return given


def find_start_directory() -> str | None:
    """Return the directory in which Python has started, if -m has found its module there."""
    spec = getattr(sys.modules["__main__"], "__spec__", None)
    arguments = sys.orig_argv[1:]
    position = len(arguments) - len(sys.argv)
    if spec is None or not spec.has_location or position < 0 or not is_module(arguments, position):
        return None
    options = itertools.pairwise(["", *arguments[:position]])
    if not all(word.startswith("-") or before in ("-W", "-X") for before, word in options):
        return None  # The -m belongs to a launcher, as in "python shop.pex -m shop".
    root = str(Path(spec.origin).parents[spec.name.count(".")])
    # Only that directory and the entries of PYTHONPATH precede the standard library.
    library = sysconfig.get_path("stdlib")
    if library not in sys.path or root not in sys.path[:sys.path.index(library)]:
        return None
    entries = os.environ.get("PYTHONPATH", "").split(os.pathsep)
    return None if root in [os.path.abspath(entry) for entry in entries if entry] else root
