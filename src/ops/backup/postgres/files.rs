//! The formats of files on their way. They leave the server as the rows of `COPY ... (FORMAT binary)`, and are stored as a plain tar
//! archive, which any user can unpack.

use guardian_backup::postgres::Lineage;
use tar::{EntryType, Header};
use tokio::io::{self, AsyncBufRead, AsyncBufReadExt as _, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

use super::sparse;

const BLOCK: u64 = 512;
/// The length of what each `COPY` prints before its rows.
const COPY_HEADER: usize = 19;
/// The most bytes in one column. `server.sh` sends pieces of 1 MiB.
const LONGEST_COLUMN: usize = 2 << 20;
/// The file in which `server.sh` describes a base backup. It is not stored.
const FACTS: &str = "guardian-facts";
/// A file of the data directory with at least this size follows a [filler](write_filler).
const LARGE_FILE: u64 = 8 << 20;
/// PostgreSQL empties this folder at the beginning of each recovery.
const FILLER: &str = "pg_snapshots/guardian-filler";
/// The size of restic's smallest chunk.
const SMALLEST_CHUNK: u64 = 512 << 10;

fn invalid(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, what)
}

/// One piece of a file.
struct Row {
    path: String,
    /// The size that the file had when it was opened, or `None` for a directory.
    size: Option<u64>,
    length: u64,
    /// It is shorter than `length` if the file has shrunk or the rest is zeros, and `None` if it is gone.
    data: Option<Vec<u8>>,
}

async fn column(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Option<Vec<u8>>> {
    let Ok(length) = usize::try_from(from.read_i32().await?) else { return Ok(None) };
    if length > LONGEST_COLUMN {
        return Err(invalid("the server has sent something else than files"));
    }
    let mut bytes = vec![0; length];
    from.read_exact(&mut bytes).await?;
    Ok(Some(bytes))
}

/// The next row of one `COPY`.
async fn row(from: &mut (impl AsyncRead + Unpin)) -> io::Result<Option<Row>> {
    if from.read_i16().await? < 0 {
        return Ok(None);
    }
    let mut text = async || Ok::<_, io::Error>(String::from_utf8_lossy(&column(from).await?.unwrap_or_default()).into_owned());
    let (path, size, length) = (text().await?, text().await?.parse().ok(), text().await?.parse().map_err(io::Error::other)?);
    Ok(Some(Row { path, size, length, data: column(from).await? }))
}

/// Writes the files that a server sends as a tar archive. Returns their number, and the facts among them.
///
/// A large file that has shrunk is filled with zeros, and one that has vanished is left out. The log has these changes.
/// `inspect` gets the data of all files, and can refuse it.
pub(super) async fn to_tar(
    from: &mut (impl AsyncBufRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
    mut inspect: impl FnMut(&[u8]) -> io::Result<()>,
) -> io::Result<(usize, String)> {
    let (mut files, mut facts) = (0, String::new());
    while !from.fill_buf().await?.is_empty() {
        from.read_exact(&mut [0; COPY_HEADER]).await?;
        let (mut left, mut is_gone) = (0, false);
        while let Some(Row { path, size, length, data }) = row(from).await? {
            if path == FACTS {
                facts = String::from_utf8_lossy(&data.unwrap_or_default()).into_owned();
                continue;
            }
            is_gone |= left == 0 && data.is_none();
            let is_after_the_end = length == 0 && size > Some(0);
            if is_gone || is_after_the_end {
                continue;
            }
            if left == 0 {
                // The segments of the log are in no folder, and all have the same size.
                if size >= Some(LARGE_FILE) && path.contains('/') {
                    write_filler(to).await?;
                }
                to.write_all(header(&path, size)?.as_bytes()).await?;
                (files, left) = (files + 1, size.unwrap_or_default());
            }
            let mut data = data.unwrap_or_default();
            left = left.checked_sub(length).ok_or_else(|| invalid("a file is longer than its size"))?;
            let padding = if left == 0 { padding(size.unwrap_or_default()) } else { 0 };
            data.resize(usize::try_from(length + padding).map_err(io::Error::other)?, 0);
            inspect(data.get(..data.len() - padding as usize).unwrap_or_default())?;
            to.write_all(&data).await?;
        }
        if left > 0 {
            return Err(invalid("a file is incomplete"));
        }
    }
    Ok((files, facts))
}

/// Makes restic begin a new chunk in the next header, so that it recognises the unchanged parts of that file.
///
/// Once a chunk has its smallest size, restic ends it at the first 64 zeros, which nearly every page of PostgreSQL has. So the chunks of
/// a table depend on where the previous one has ended, and one file that has grown by a page would change all later chunks of the archive.
/// The filler has no zeros, so it brings any chunk to that size, and the zeros of the header then end it.
async fn write_filler(to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    to.write_all(header(FILLER, Some(SMALLEST_CHUNK))?.as_bytes()).await?;
    to.write_all(&vec![b'-'; SMALLEST_CHUNK as usize]).await
}

fn header(path: &str, size: Option<u64>) -> io::Result<Header> {
    let mut header = Header::new_ustar();
    header.set_path(path)?;
    header.set_entry_type(if size.is_some() { EntryType::Regular } else { EntryType::Directory });
    header.set_mode(if size.is_some() { 0o600 } else { 0o700 });
    header.set_size(size.unwrap_or_default());
    header.set_cksum();
    Ok(header)
}

const fn padding(size: u64) -> u64 {
    size.next_multiple_of(BLOCK) - size
}

/// Writes the header of a segment, whose size needs no padding.
pub(super) async fn begin_segment(name: &str, size: u64, to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    to.write_all(header(name, Some(size))?.as_bytes()).await
}

/// Ends a tar archive of segments with the history files, without which PostgreSQL alone would end a replay at a promotion.
pub(super) async fn finish_log(lineage: &Lineage, to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    for (name, text) in lineage.history_files() {
        let mut data = text.into_bytes();
        to.write_all(header(&name, Some(data.len() as u64))?.as_bytes()).await?;
        data.resize(data.len().next_multiple_of(BLOCK as usize), 0);
        to.write_all(&data).await?;
    }
    finish(to).await
}

/// Ends a tar archive.
pub(super) async fn finish(to: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
    to.write_all(&[0; 2 * BLOCK as usize]).await?;
    to.flush().await
}

/// The form in which a segment is passed on.
#[derive(Clone, Copy, Debug)]
pub(super) enum Framing {
    /// With its header in a tar archive.
    Tar,
    /// Without its empty parts, in pieces that a shell can read.
    Sparse,
    /// As it is, so that the segments form one stream.
    Nothing,
}

/// Passes on the segments with these names from a tar archive, and reads that to its end.
pub(super) async fn select(
    from: &mut (impl AsyncBufRead + Unpin),
    names: &[String],
    framing: Framing,
    to: &mut (impl AsyncWrite + Unpin),
) -> io::Result<()> {
    let mut header = Header::new_old();
    for name in names {
        loop {
            let is_there = from.read_exact(header.as_mut_bytes()).await.is_ok() && !header.path_bytes().is_empty();
            let size = header.size().ok().filter(|_| is_there).ok_or_else(|| invalid(&format!("segment {name} is missing")))?;
            let mut data = (&mut *from).take(size + padding(size));
            if *header.path_bytes() != *name.as_bytes() {
                io::copy_buf(&mut data, &mut io::sink()).await?;
                continue;
            }
            if matches!(framing, Framing::Tar) {
                to.write_all(header.as_bytes()).await?;
            }
            let copied = match framing {
                Framing::Sparse => sparse::send(name, size, &mut data, to).await?,
                Framing::Tar | Framing::Nothing => io::copy_buf(&mut data, to).await?,
            };
            if copied < size {
                return Err(invalid(&format!("segment {name} is incomplete")));
            }
            break;
        }
    }
    io::copy_buf(from, &mut io::sink()).await.map(drop)
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    /// The output of one `COPY` for a file with this size, and the length and data of each piece.
    fn copy(path: &str, size: i64, pieces: &[(u64, Option<&str>)]) -> Vec<u8> {
        let mut out = b"PGCOPY\n\xff\r\n\0\0\0\0\0\0\0\0\0".to_vec();
        for (length, data) in pieces {
            out.extend(4_i16.to_be_bytes());
            for column in [Some(path), Some(&size.to_string()), Some(&length.to_string()), *data] {
                out.extend(column.map_or(-1, |text| text.len() as i32).to_be_bytes());
                out.extend(column.unwrap_or_default().bytes());
            }
        }
        [out, vec![0xFF; 2]].concat()
    }

    async fn tar_of(copies: &[Vec<u8>]) -> io::Result<(Vec<u8>, String)> {
        let mut tar = Vec::new();
        let (_, facts) = to_tar(&mut copies.concat().as_slice(), &mut tar, |_| Ok(())).await?;
        finish(&mut tar).await.map(|()| (tar, facts))
    }

    #[tokio::test]
    async fn a_file_that_shrinks_is_filled_and_one_that_vanishes_is_left_out() {
        let copies = [
            copy("base", -1, &[(0, Some(""))]),
            copy("base/empty", 0, &[(0, Some(""))]),
            copy("base/gone", 4, &[(2, None), (2, Some("xx"))]),
            copy("base/shrunk", 6, &[(2, Some("a")), (2, Some("bc")), (2, None), (0, None)]),
            copy(FACTS, 3, &[(3, Some("a 1"))]),
        ];
        let (tar, facts) = tar_of(&copies).await.unwrap();
        let read = |entry: io::Result<tar::Entry<'_, _>>| {
            let (mut entry, mut text) = (entry.unwrap(), String::new());
            entry.read_to_string(&mut text).unwrap();
            format!("{}={text}", entry.path().unwrap().display())
        };
        let files = Vec::from_iter(tar::Archive::new(tar.as_slice()).entries().unwrap().map(read));
        assert_eq!((files.join(" "), facts.as_str()), ("base= base/empty= base/shrunk=a\0bc\0\0".to_owned(), "a 1"));
    }

    #[tokio::test]
    async fn only_a_large_file_of_the_data_directory_follows_a_filler() {
        let file = |path, mebibytes: usize| copy(path, (mebibytes << 20) as i64, &vec![(1 << 20, Some("x")); mebibytes]);
        let (tar, _) = tar_of(&[file("base/large", 8), file("base/small", 7), file("SEGMENT", 16)]).await.unwrap();
        let mut archive = tar::Archive::new(tar.as_slice());
        let paths = Vec::from_iter(archive.entries().unwrap().map(|entry| entry.unwrap().path().unwrap().display().to_string()));
        assert_eq!(paths, [FILLER, "base/large", "base/small", "SEGMENT"]);
    }

    #[tokio::test]
    async fn data_that_is_cut_off_and_a_missing_segment_are_errors() {
        let segment = |name| copy(name, 512, &[(512, Some(&"x".repeat(512)))]);
        assert!(tar_of(&[segment("A")[..100].to_vec()]).await.is_err());
        assert!(tar_of(&[copy("A", 9, &[(2, Some("ab"))])]).await.is_err());
        let ((tar, _), mut out) = (tar_of(&[segment("A"), segment("B")]).await.unwrap(), Vec::new());
        select(&mut tar.as_slice(), &["B".to_owned()], Framing::Nothing, &mut out).await.unwrap();
        assert_eq!(out, "x".repeat(512).into_bytes());
        let error = select(&mut tar.as_slice(), &["C".to_owned()], Framing::Tar, &mut out).await.unwrap_err();
        assert_eq!(error.to_string(), "segment C is missing");
    }
}
