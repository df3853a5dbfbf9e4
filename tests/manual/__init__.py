"""Runs the commands that the English pages of `docs/start` and `docs/guides` show, and compares their output.

    python -m pytest tests/manual -k backup                      # test a page
    PYTHONPATH=tests python -m manual docs/guides/backup.md      # print what its commands really print

**Blocks.** In a block of the language `console`, `$ ` starts a command, and the lines up to the next command are its
output and its errors. A command goes on after a `\\` and through a here-document. It must exit with 0. A block of
commands with another language (none, `sh`, `bash`, `shell`, `powershell`) needs the comment `not run` or `file`.
Blocks of further languages are ignored, unless a comment names them.

**The shell.** All commands of a page run in order in one bash, so `export` and `cd` last. It starts in an empty folder,
which is also its home and appears in output as `/home/me`. Write files only there. The user is `me`, the time zone is
UTC, `nacos-core` and `python` are those of the checkout, and `$CHECKOUT` is its path. The shell has a network of its
own, with all ports of 127.0.0.x free, and every process ends with the page. Commands have no terminal and no input.
In the test of a guide, commands that end by themselves are forks of one process, which saves their imports.

**Comments** stand on lines of their own, and readers do not see them. A translation needs none of them.

    <!-- run: COMMANDS -->    Run hidden commands, on one line or several. Each must succeed.
    <!-- wait: COMMAND -->    Repeat a hidden command until it succeeds. Never sleep for a fixed time.
    <!-- start: NAME COMMAND -->   Start a hidden command that keeps running. Follow it with `wait` or `ready`.
    <!-- ready: NAME -->      Wait until the node NAME has printed that it is ready.
    <!-- serve -->            Start a hidden `nacos-core serve` with the name `node`, and wait until it is ready.
    <!-- serve: OPTIONS -->   The same with options.
    <!-- stop: NAME -->       Press Ctrl-C for a command that keeps running, and wait for its end.
    <!-- kill: NAME -->       The same with SIGKILL.
    <!-- varies: REGEX -->    From here on, text that matches differs from run to run (see below).

These comments apply to the next block, and can be combined:

    <!-- background: NAME --> Its last command keeps running, as in a second terminal. The page goes on when the command
                              has printed the lines shown, in their order; other lines may stand between them. With
                              several names, as many last commands keep running. So does a command that ends with `&`.
    <!-- output: NAME -->     The block, of any language, shows lines that NAME prints later. Wait for them.
    <!-- file: PATH -->       Write the block, of any language, to this file.
    <!-- exit: 3 -->          Its last command exits with 3. `exit: 3 0` gives the codes of its last two commands.
    <!-- retry -->            Repeat each command until its output and exit code are as shown. For commands that read.
    <!-- unordered -->        Its lines of output may come in any order, as the members in `cluster list` do.
    <!-- not run: REASON -->  Do not run it. Say why, or which test does: `not run: tested in tests/kubernetes`.

**Output** must be as shown, apart from:

- blank lines, and the width of spaces and of rules such as `-----`;
- `…`, which stands for any text within a line or, alone on a line, for any number of lines;
- dates, times, durations (`12 ms`, `0.4 s`), UUIDs, hexadecimal ids of 8 digits or more, numbers of 10 digits or more,
  and matches of `varies`. If a later command repeats such a value of the page, other than a duration, it gets the
  value of this run. So a page can show an id, and then use it.
"""
