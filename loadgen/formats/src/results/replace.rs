//! Replaces a file atomically.

use std::fs::File;
use std::io;
use std::path::Path;

/// Replaces `path` by a new file that `fill` writes, so readers see either the old or the new one.
/// To be durable, `fill` must sync the file, and the caller its directory.
///
/// # Errors
/// The file cannot be written. The old one then stays, and no part of the new one.
pub fn replace_file(path: &Path, fill: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    let directory = path.parent().unwrap_or(Path::new("."));
    // Only the owner could read a file that `tempfile` has created itself.
    let mut temporary = tempfile::Builder::new()
        .suffix(".new")
        .make_in(directory, |path| File::create_new(path))?;
    fill(temporary.as_file_mut())?;
    temporary.persist(path)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::io::Write as _;

    use super::*;

    #[test]
    fn a_replaced_file_has_the_usual_mode_and_a_failure_leaves_the_old_one() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("file");
        fs::write(&path, "old").unwrap();
        let mode = || fs::metadata(&path).unwrap().permissions();
        let usual_mode = mode();

        let failure = replace_file(&path, |_| Err(io::ErrorKind::StorageFull.into()));
        assert_eq!(failure.unwrap_err().kind(), io::ErrorKind::StorageFull);
        assert_eq!(fs::read(&path).unwrap(), b"old");

        replace_file(&path, |file| file.write_all(b"new")).unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"new");
        assert_eq!(mode(), usual_mode);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 1);
    }
}
