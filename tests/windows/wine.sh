#!/usr/bin/env bash
# Install flowpose in a Python for Windows, and run the tests of this folder with it under Wine.
#
#     tests/windows/wine.sh [options of pytest]
#
# It was made for Debian 12's Wine 8, which it installs if you are root. It also needs micromamba.
# Everything else goes into .venv/wine. `.venv/wine/run flowpose my.mp4` then runs the command.
set -euo pipefail
cd "$(dirname "$0")/../.."
folder=$PWD/.venv/wine
python=$folder/python
version=$(< .python-version)

if ! command -v wine > /dev/null; then
  # The tests of SLURM and of the browser may be installing their packages at the same time.
  apt-get -o DPkg::Lock::Timeout=600 install --yes -qq --no-install-recommends wine wine64 > /dev/null
fi

if [ ! -x "$folder/run" ]; then
  rm -rf "$folder"
  micromamba create --quiet --yes --prefix "$python" --platform win-64 --channel conda-forge "python=$version" > /dev/null

  # This Wine has three gaps. First, it lacks the WMI, without which Python also works.
  rm "$python/DLLs/_wmi.pyd"
  # Second, packages in Rust need a function for random bytes, which Wine has by an older name.
  printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' > "$folder/bcryptprimitives.def"
  ld -m i386pep --shared --entry 0 --output "$python/bcryptprimitives.dll" "$folder/bcryptprimitives.def"
  # Third, its C runtime is incomplete, so WINEDLLOVERRIDES prefers the one from conda-forge.
  # Wine shows all files of Linux on the drive Z:, and has the user's cache on C:.
  on_z="Z:${python//\//\\}"
  cat > "$folder/run" <<SCRIPT
#!/usr/bin/env bash
export WINEPREFIX='$folder/prefix' WINEPATH='$on_z;$on_z\\Scripts;$on_z\\Library\\bin'
export WINEDEBUG=-all WINEDLLOVERRIDES='ucrtbase=n,b;winedbg.exe,mscoree,mshtml=d' LC_ALL=C.UTF-8
# Otherwise, each process would compile all packages again.
unset PYTHONDONTWRITEBYTECODE
# Python cannot start under Wine if its output is a file. A pipe works.
set -o pipefail
wine "\$@" < /dev/null 2>&1 | cat
SCRIPT
  chmod +x "$folder/run"
  "$folder/run" winecfg -v win10 > /dev/null
fi

# uv fetches the dependencies for Windows much faster than a pip under Wine. That pip only installs
# flowpose itself, and so makes the command flowpose.exe.
.venv/bin/uv build --quiet --wheel --out-dir "$folder/dist"
.venv/bin/uv pip install --quiet --python .venv/bin/python --python-platform windows --python-version "$version" \
  --only-binary :all: --target "$python/Lib/site-packages" --requirements pyproject.toml pytest
"$folder/run" python -m pip install --quiet --no-index --no-deps --force-reinstall "$folder"/dist/*.whl

FLOWPOSE_WINDOWS=1 "$folder/run" python -m pytest --noconftest --basetemp "$folder/tests" \
  -o pythonpath= -p no:cacheprovider tests/windows "$@"
