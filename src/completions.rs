//! `telegraft completions`: completion of commands and options in a shell.

use clap::CommandFactory as _;
use clap_complete::Shell;

use crate::cli::Cli;
use crate::exit::{Exit, Failure};
use crate::output;

const EXAMPLES: &str = "\
Examples:
  Install for bash:
    echo 'source <(telegraft completions bash)' >> ~/.bashrc

  Install for zsh:
    echo 'source <(telegraft completions zsh)' >> ~/.zshrc

  Install for fish:
    mkdir -p ~/.config/fish/completions
    telegraft completions fish > ~/.config/fish/completions/telegraft.fish

Then open a new terminal.";

/// Print a shell completion script.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Your shell.
    shell: Shell,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    output::print(&script(args.shell))?;
    Ok(Exit::Done)
}

fn script(shell: Shell) -> String {
    // `clap_complete` would offer hidden commands too.
    let all = Cli::command();
    let visible = all
        .get_subcommands()
        .filter(|command| !command.is_hide_set());
    let mut program = clap::Command::new("telegraft")
        .version(env!("CARGO_PKG_VERSION"))
        .subcommands(visible.cloned());
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut program, "telegraft", &mut script);
    String::from_utf8(script).expect("the texts in it are UTF-8")
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;
    use std::process::{Command, Stdio};

    use telegraft_test_support::has_program;

    use super::*;

    #[test]
    fn hidden_commands_are_not_offered() {
        assert!(!script(Shell::Bash).contains("companion"));
    }

    #[test]
    fn bash_completes_commands_and_options() {
        if !has_program("bash") {
            return;
        }
        // A user has typed `telegraft fi` and `telegraft bench --trial`.
        let test = r#"
            complete_last() { COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
                _telegraft telegraft "${@: -1}" "${@: -2:1}"; echo "${COMPREPLY[@]}"; }
            complete_last telegraft fi
            complete_last telegraft bench --trial
        "#;
        let mut command = Command::new("bash");
        command.args(["--norc", "-s"]).stdin(Stdio::piped());
        let mut bash = command.stdout(Stdio::piped()).spawn().expect("bash starts");
        let mut stdin = bash.stdin.take().expect("it is piped");
        stdin
            .write_all(script(Shell::Bash).as_bytes())
            .expect("bash reads it");
        stdin.write_all(test.as_bytes()).expect("bash reads it");
        drop(stdin);
        let output = bash.wait_with_output().expect("bash ends");
        assert!(output.status.success(), "{output:?}");
        let text = String::from_utf8_lossy(&output.stdout);
        assert_eq!(text, "find-max\n--trials\n");
    }
}
