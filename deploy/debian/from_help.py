#!/usr/bin/env python3
"""from_help.py PREFIX: writes a manual page and bash and zsh completion for each of our programs in PREFIX/bin,
and the JSON schema of the configuration file.

Everything but the one-line summaries comes from the programs' --help, so a new option or subcommand needs no change
here."""
import os
import re
import shlex
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

SUMMARIES = {
    "kubectl-pgvigil": "run pgvigilctl and psql in a pgvigil cluster on Kubernetes",
    "pgvigil-backup": "take the backups of a pgvigil cluster",
    "pgvigil-controller": "route clients to the primary of a pgvigil cluster on Kubernetes",
    "pgvigil-guard": "process supervisor and fencing watchdog for PostgreSQL and etcd",
    "pgvigil-pooler": "run PgBouncer and point it at the primary",
    "pgvigil-restore": "restore or verify a pgBackRest backup",
    "pgvigil-sidecar": "manage a PostgreSQL server as a member of a pgvigil cluster",
    "pgvigil-upgrade": "rehearse a major upgrade of PostgreSQL",
    "pgvigilctl": "inspect and control a pgvigil cluster",
}
# kubectl completes its plugins through an interface of its own.
NOT_COMPLETED = {"kubectl-pgvigil"}
MANUAL = "/usr/share/doc/pgvigil"

LONG_OPTION = re.compile(r"(?<![\w-])--[a-z][a-z-]*")
# An option with the name of its argument: "--socket S", "--stanza=NAME", "-c, --config-file FILE".
WITH_ARGUMENT = re.compile(r"(?<![\w-])(?:(-[a-z]), )?(--[a-z][a-z-]*|-[a-zA-Z])[ =]([A-Z][\w.=]*|[a-z]+(?:\|[a-z]+)+)")
# The same, described by its values: "-f, --format FORMAT   pretty (default), tsv or json".
WITH_WORDS = re.compile(r"(?:(-[a-z]), )?(--[a-z-]+) [A-Z]+ +([a-z]+) \(default\)((?:(?:,| or) [a-z]+)+)$",
                        re.MULTILINE)
PATHS = {"FILE", "DIR", "PATH", "D", "F", "VIEW.json"}


@dataclass
class Program:
    name: str
    help: str
    options: list[str]
    subcommands: dict[str, list[str]]  # the options of each
    pages: dict[str, str]  # the help of those subcommands that have their own


def ask(path: Path, *arguments: str) -> str:
    return subprocess.run([str(path), *arguments], check=True, capture_output=True, encoding="utf-8", timeout=30,
                          stdin=subprocess.DEVNULL).stdout


def long_options(text: str) -> list[str]:
    return sorted({"--help", *LONG_OPTION.findall(text)})


def subcommand_names(name: str, text: str) -> list[str]:
    """From the table of subcommands, or else from the usage lines."""
    table = re.search(r"^Subcommands:\n((?: .*\n)+)", text, re.MULTILINE)
    if table:
        return re.findall(r"^  ([a-z][a-z-]*) ", table[1], re.MULTILINE)
    return re.findall(rf"^(?:[Uu]sage:)? +{name} ([a-z][a-z-]*) ", text, re.MULTILINE)


def inspect(path: Path) -> Program:
    text = ask(path, "--help")
    # Only what a line defines: a description may quote another program's options.
    options = long_options(re.sub(r'"[^"\n]*"', "", text))
    subcommands = dict.fromkeys(subcommand_names(path.name, text), options)
    pages = {name: ask(path, name, "--help") for name in subcommands} if path.name == "pgvigilctl" else {}
    subcommands |= {name: long_options(" ".join(re.findall(r"^  (-.*?)  ", page, re.MULTILINE)))
                    for name, page in pages.items()}
    if path.name == "pgvigilctl" and not (pages and all("--scope" in found for found in subcommands.values())):
        sys.exit(f"cannot read the subcommands in pgvigilctl's help; update {__file__}")
    return Program(path.name, text, options, subcommands, pages)


# ---- manual pages ----

def roff(text: str) -> str:
    text = text.replace("\\", "\\e").replace("-", "\\-").replace("…", "...")
    return "\\&" + text if text.startswith((".", "'")) else text


def split_usage(program: Program) -> tuple[list[str], list[str]]:
    """The usage lines, and the other lines."""
    lines = program.help.splitlines()
    first = re.sub(r"^[Uu]sage: ", "", lines.pop(0))
    usage, *description = re.split(r" {2,}", first, maxsplit=1)
    usages = [usage]
    while lines and lines[0].lstrip().startswith(program.name + " "):
        usages.append(lines.pop(0).strip())
    return usages, [f"{text.capitalize()}." for text in description] + lines


def description(lines: list[str]) -> list[str]:
    """Unindented lines are prose, or a heading if they end in a colon. Indented lines are entries of a list."""
    out: list[str] = []
    in_list = False
    for line in lines:
        text = line.strip()
        indent = len(line) - len(line.lstrip())
        if not text:
            out.append(".PP")
            in_list = False
        elif indent == 0 and text.endswith(":"):
            out.append(f'.SS "{roff(text[:-1])}"')
        elif indent == 0:
            out += [".PP", roff(text)] if in_list else [roff(text)]
            in_list = False
        elif indent > 8:
            arguments = re.match(r"[-\[]|[A-Z]+(…| [-\[]|$)", text) and out[-2] != ".TP"
            out += [".br", roff(text)] if arguments else [roff(text)]
        else:
            # A term that fills its column is followed by only one space.
            term, *rest = re.split(r" {2,}" if "  " in text or text[0] == "-" else " ", text, maxsplit=1)
            out += [".TP", f"\\fB{roff(term)}\\fR", *map(roff, rest)]
            in_list = True
    following = [*out[1:], ".SH"]
    return [line for i, line in enumerate(out)
            if line != ".PP" or (i > 0 and not following[i].startswith((".PP", ".S", ".TP")))]


def subcommand_section(page: str) -> list[str]:
    """Without the options of every subcommand, which end the page."""
    usage, _, purpose, _, _, *options = page.partition("\n  -c, --config-file")[0].splitlines()
    return [f'.SS "{roff(usage.removeprefix("Usage: "))}"', *description([purpose, *options])]


def manual_page(program: Program, version: str) -> str:
    usages, rest = split_usage(program)
    date = time.strftime("%Y-%m-%d", time.gmtime(int(os.environ.get("SOURCE_DATE_EPOCH") or time.time())))
    others = ",\n".join(f"\\fB{roff(name)}\\fR(1)" for name in SUMMARIES if name != program.name)
    return "\n".join([
        f'.TH {roff(program.name.upper())} 1 {date} "pgvigil {version}" "pgvigil manual"', ".nh", ".ad l",
        ".SH NAME", f"{program.name} \\- {SUMMARIES[program.name]}",
        ".SH SYNOPSIS", "\n.br\n".join(map(roff, usages)),
        ".SH DESCRIPTION", *description(rest),
        *([".SH SUBCOMMANDS"] if program.pages else []),
        *(line for page in program.pages.values() for line in subcommand_section(page)),
        '.SH "SEE ALSO"', others, ".PP", f"The manual is in {MANUAL}.", ""])


# ---- completion ----

def argument_actions(text: str) -> dict[str, str]:
    """For each option in the text that takes an argument, the shell code that completes the argument."""
    found = WITH_ARGUMENT.findall(text)
    found += [(short, option, first + re.sub(", | or ", "|", rest))
              for short, option, first, rest in WITH_WORDS.findall(text)]
    actions = {}
    for short, option, argument in found:
        if argument in PATHS or option == "--socket":
            action = "files=1"
        else:
            action = f"offers={shlex.quote(argument.replace('|', ' '))}" if "|" in argument else ":"
        actions[option] = actions[short or option] = action
    return actions


def argument_cases(program: Program) -> list[str]:
    """Branches for "$subcommand:$previous". A subcommand's own entry comes first: it may redefine an option."""
    own = [f"{name}:{option}) {action} ;;" for name, page in program.pages.items()
           for option, action in argument_actions(page.partition("\n  -c, --config-file")[0]).items()]
    return own + [f"*:{option}) {action} ;;" for option, action in argument_actions(program.help).items()]


def chooser(program: Program) -> str:
    """Shell code for bash and zsh. From $previous, $current and the array $before, it sets $offers to the words to
    offer, or $files to 1."""
    lines = ["local offers='' files='' subcommand='' word"]
    if program.subcommands:
        lines += ['for word in "${before[@]}"; do',
                  f"\tcase $word in {' | '.join(program.subcommands)}) subcommand=$word && break ;; esac",
                  "done"]
    lines += ["case $subcommand:$previous in", *argument_cases(program)]
    lines += ["*)", "\tcase $subcommand:$current in"]
    lines += [f"\t{name}:-*) offers={shlex.quote(' '.join(options))} ;;"
              for name, options in program.subcommands.items()]
    lines.append(f"\t:-*) offers={shlex.quote(' '.join(program.options))} ;;")
    lines += [f"\t:*) offers={shlex.quote(' '.join(program.subcommands))} ;;"] if program.subcommands else []
    if re.search(r"CONFIG|FILE|-- COMMAND", " ".join(split_usage(program)[0])):
        lines.append("\t*) files=1 ;;")
    lines += ["\tesac", "\t;;", "esac"]
    return "\n".join(f"\t{line}" for line in lines)


def bash_completion(program: Program) -> str:
    function = "_" + program.name.replace("-", "_")
    return f"""# Generated from "{program.name} --help".
{function}() {{
	local current=${{COMP_WORDS[COMP_CWORD]}} previous=${{COMP_WORDS[COMP_CWORD - 1]}}
	local before=("${{COMP_WORDS[@]:1:COMP_CWORD-1}}")
	# bash splits --option=value into three words.
	[[ $current != = ]] || current=
	[[ $previous != = ]] || previous=${{COMP_WORDS[COMP_CWORD - 2]}}
{chooser(program)}
	COMPREPLY=()
	if [[ $files ]]; then
		compopt -o default 2>/dev/null
	else
		mapfile -t COMPREPLY < <(compgen -W "$offers" -- "$current")
	fi
}}
complete -F {function} {program.name}
"""


def zsh_completion(program: Program) -> str:
    return f"""#compdef {program.name}
# Generated from "{program.name} --help".
() {{
	local current=$PREFIX previous=${{words[CURRENT - 1]}}
	local before=("${{(@)words[2,CURRENT - 1]}}")
	if [[ $current = --*=* ]]; then
		previous=${{current%%=*}}
		compset -P 1 '*='
	fi
{chooser(program)}
	if [[ -n $files ]]; then
		_files
	else
		compadd -- ${{=offers}}
	fi
}}
"""


def write(path: Path, text: str) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")


def main(prefix: Path) -> None:
    version = ask(prefix / "bin/pgvigilctl", "--version").split()[-1]
    zsh = "vendor-completions" if prefix.name == "usr" else "site-functions"
    for path in sorted(path for path in (prefix / "bin").glob("*pgvigil*") if not path.is_symlink()):
        if path.name not in SUMMARIES:
            sys.exit(f"{path.name} has no summary; add one to {__file__}")
        program = inspect(path)
        write(prefix / f"share/man/man1/{path.name}.1", manual_page(program, version))
        if path.name not in NOT_COMPLETED:
            write(prefix / f"share/bash-completion/completions/{path.name}", bash_completion(program))
            write(prefix / f"share/zsh/{zsh}/_{path.name}", zsh_completion(program))
    write(prefix / "share/pgvigil/pgvigil.schema.json", ask(prefix / "bin/pgvigil-sidecar", "--print-schema"))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    main(Path(sys.argv[1]))
