//! Reads the files of a directory of certificates.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};

use rustls::RootCertStore;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::files::{CA, CertsError, KEY};

/// The most bytes that are read of a file. The list of all public authorities fits.
const MAX_FILE_BYTES: u64 = 1 << 20;

/// The bytes of some files of a directory.
///
/// Comparing bytes detects a renewal. Times and inodes would miss it, because Kubernetes swaps a link further up the
/// path.
#[derive(PartialEq, Eq)]
pub(super) struct Contents {
    directory: PathBuf,
    files: BTreeMap<&'static str, Vec<u8>>,
}

impl std::fmt::Debug for Contents {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.directory.fmt(f)
    }
}

impl Contents {
    pub(super) fn read(directory: &Path, names: &[&'static str]) -> Result<Self, CertsError> {
        let mut files = BTreeMap::new();
        for name in names {
            let path = directory.join(name);
            let mut bytes = Vec::new();
            let read = File::open(&path)
                .and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes));
            read.map_err(|source| CertsError::Read { path, source })?;
            files.insert(*name, bytes);
        }
        let directory = directory.to_owned();
        Ok(Contents { directory, files })
    }

    /// Reads the same files as they are now.
    pub(super) fn read_again(&self) -> Result<Self, CertsError> {
        let names: Vec<_> = self.files.keys().copied().collect();
        Self::read(&self.directory, &names)
    }

    /// Returns a file without byte order marks. Some editors add one, so concatenated PEM files may have several.
    pub(super) fn text(&self, name: &str) -> String {
        String::from_utf8_lossy(&self.files[name]).replace('\u{feff}', "")
    }

    /// Returns the error for a file with the wrong content.
    pub(super) fn invalid(&self, name: &str, why: impl ToString) -> CertsError {
        CertsError::Invalid {
            path: self.directory.join(name),
            why: why.to_string(),
        }
    }

    /// Returns at least one certificate.
    pub(super) fn certificates(
        &self,
        name: &str,
    ) -> Result<Vec<CertificateDer<'static>>, CertsError> {
        let text = separate_pem_sections(&self.text(name));
        let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
        let found = found.ok().filter(|found| !found.is_empty());
        found.ok_or_else(|| self.invalid(name, "it has no whole certificate in the PEM format"))
    }

    pub(super) fn authorities(&self) -> Result<RootCertStore, CertsError> {
        let mut roots = RootCertStore::empty();
        for (number, certificate) in (1..).zip(self.certificates(CA)?) {
            let why = format!("its certificate number {number} is damaged: copy the file again");
            roots.add(certificate).map_err(|_| self.invalid(CA, why))?;
        }
        Ok(roots)
    }

    pub(super) fn key(&self) -> Result<PrivateKeyDer<'static>, CertsError> {
        let why = "it has no private key in the PEM format, or the key has a password";
        let text = separate_pem_sections(&self.text(KEY));
        PrivateKeyDer::from_pem_slice(text.as_bytes()).map_err(|_| self.invalid(KEY, why))
    }
}

/// Adds missing line breaks between concatenated PEM files. The parser would skip a section.
fn separate_pem_sections(text: &str) -> String {
    let lines = text.split_inclusive(['\n', '\r']).map(|line| {
        if line.starts_with("-----END ") {
            line.replace("-----BEGIN ", "\n-----BEGIN ")
        } else {
            line.to_owned()
        }
    });
    lines.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tls::CertFiles;

    #[test]
    fn an_appended_authority_counts_whatever_the_seam_is() {
        let [old, new] = [(); 2].map(|()| {
            let directory = tempfile::tempdir().unwrap();
            let files = CertFiles::generate(&[]).unwrap();
            files.write(directory.path()).unwrap();
            std::fs::read_to_string(directory.path().join(CA)).unwrap()
        });
        let count = |seam: &str| {
            let joined = format!("{}{seam}{new}", old.trim_end());
            let contents = Contents {
                directory: PathBuf::new(),
                files: [(CA, joined.into_bytes())].into(),
            };
            contents.authorities().unwrap().len()
        };
        for seam in ["", " ", "\n", "\r\n", "\u{feff}", "\n\u{feff}"] {
            assert_eq!(count(seam), 2, "{seam:?}");
        }
        assert_eq!(count("\n# "), 1, "a comment disables an authority");
    }
}
