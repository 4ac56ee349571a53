#!/bin/sh
# Becomes the agent on a host. The user's command sets these variables, and sends the script to the input of `sh`:
: "${data_dir:?}" "${hash:?}" "${bytes:?}"

# Tells the command something. Other lines may come from the user's login scripts.
tell() { printf '\ntelegraft: %s\n' "$*"; }
fail() { tell "$@"; exit 1; }

umask 077
tell "system $(uname -s) $(uname -m) $(getconf GNU_LIBC_VERSION 2>/dev/null)"
read -r answer
[ "$answer" = go ] || exit 1

dir=$data_dir/telegraft-$(id -u)
why=$(mkdir -p "$dir" 2>&1) || fail "directory $why"
# Whoever owns the directory could replace the program.
# shellcheck disable=SC3067 # dash, bash, ksh and BusyBox all have -O.
if [ -L "$dir" ] || [ ! -O "$dir" ] || ! chmod 700 "$dir"; then fail "foreign $dir"; fi

program=$dir/program-$hash
if [ ! -f "$program" ]; then
    for old in "$dir"/program-*; do
        case $old in "$program"*) ;; *) rm -f "$old" ;; esac
    done
    copy=$(mktemp "$program.XXXXXX" 2>&1) || fail "copy $copy"
    tell send
    if ! why=$(head -c "$bytes" 2>&1 >"$copy") || [ "$(wc -c <"$copy")" -ne "$bytes" ]; then
        rm -f "$copy"
        fail "copy $why"
    fi
    chmod 700 "$copy"
    mv -f "$copy" "$program"
fi
if ! why=$("$program" --version 2>&1 </dev/null); then
    rm -f "$program"
    fail "run $(printf %s "$why" | tr '\n' ' ')"
fi
tell agent
exec "$program" agent "$dir"
