//! `telegraft man`: manual pages, made from the help texts.

use std::path::PathBuf;
use std::{fs, io};

use clap::{Command, CommandFactory as _};
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};

use crate::cli::Cli;
use crate::exit::{Exit, Failure};
use crate::output;

const EXAMPLES: &str = "\
Examples:
  Read the main page:
    telegraft man | man -l -

  Install all pages, and read one:
    telegraft man ~/.local/share/man/man1
    man telegraft-bench

If man does not find the page, add the directory to its path:
    export MANPATH=~/.local/share/man:";

/// Print the manual page, or write the pages of all commands.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Write a page for each command into this directory.
    directory: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    let mut command = Cli::command().disable_help_subcommand(true);
    // Gives the subcommands their full names, as in `telegraft-bench`.
    command.build();
    let Some(directory) = &args.directory else {
        let (_, text) = page(&command)?;
        output::print(&text)?;
        return Ok(Exit::Done);
    };
    fs::create_dir_all(directory)
        .map_err(Failure::io(format!("create {}", directory.display())))?;
    let commands = command
        .get_subcommands()
        .filter(|subcommand| !subcommand.is_hide_set());
    for documented in commands.chain([&command]) {
        let (name, text) = page(documented)?;
        let path = directory.join(name);
        fs::write(&path, text).map_err(Failure::io(format!("write {}", path.display())))?;
    }
    Ok(Exit::Done)
}

/// Returns the file name and the contents of a command's page.
fn page(command: &Command) -> Result<(String, String), Failure> {
    let man = Man::new(command.clone()).manual("Telegraft");
    let mut text = Vec::new();
    render(&man, command, &mut text).map_err(Failure::io("make a manual page"))?;
    let text = String::from_utf8(text).expect("the texts in it are UTF-8");
    Ok((man.get_filename(), text))
}

fn render(man: &Man, command: &Command, page: &mut Vec<u8>) -> io::Result<()> {
    man.render_title(page)?;
    man.render_name_section(page)?;
    man.render_synopsis_section(page)?;
    man.render_description_section(page)?;
    if command.has_subcommands() {
        man.render_subcommands_section(page)?;
    }
    if let Some(examples) = command.get_before_long_help() {
        sections(&examples.to_string()).to_writer(page)?;
    }
    man.render_options_section(page)?;
    let epilogue = command
        .get_after_long_help()
        .or_else(|| command.get_after_help());
    if let Some(text) = epilogue {
        sections(&text.to_string()).to_writer(page)?;
    }
    Ok(())
}

/// Turns the text after a command's options into sections. A line without indentation that ends
/// with a colon is a heading. The lines below keep their breaks.
fn sections(text: &str) -> Roff {
    let mut roff = Roff::new();
    for line in text.lines() {
        match line.strip_suffix(':') {
            Some(heading) if !line.starts_with(' ') => {
                roff.control("fi", []);
                roff.control("SH", [heading.to_uppercase().as_str()]);
                roff.control("nf", []);
            }
            _ => {
                roff.text([roman(line.trim_prefix("  "))]);
            }
        }
    }
    roff.control("fi", []);
    roff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_has_its_page() {
        let directory = tempfile::tempdir().expect("a directory");
        let pages = directory.path().join("man1");
        let args = Args {
            directory: Some(pages.clone()),
        };
        run(&args).expect("it writes the pages");
        let command = Cli::command();
        let visible = command
            .get_subcommands()
            .filter(|subcommand| !subcommand.is_hide_set());
        let names = visible.map(|subcommand| format!("telegraft-{}", subcommand.get_name()));
        let names: Vec<String> = names.chain(["telegraft".to_owned()]).collect();
        for name in &names {
            let page = fs::read_to_string(pages.join(format!("{name}.1"))).expect("a page");
            assert!(
                page.contains(&format!("\n{} \\- ", name.replace('-', "\\-"))),
                "{page}"
            );
            assert!(page.contains("\n.SH EXAMPLES\n"), "{page}");
        }
        let written = fs::read_dir(&pages).expect("it exists").count();
        assert_eq!(written, names.len());
    }
}
