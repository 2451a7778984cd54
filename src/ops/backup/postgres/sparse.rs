//! Sends a segment to `replay.sh` without its empty parts. An open segment ends with zeros, and so does one that was closed
//! early, as by `archive_timeout`.

use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _};

/// The unit in which `replay.sh` reads. A segment has at least 1 MiB.
const BLOCK: usize = 64 << 10;
/// The most bytes in one piece, for each of which the script starts a process.
const LONGEST: usize = 16 << 20;
/// What follows the last segment. Without it, the script blames the connection for a replay that ends early, and not the archive.
pub(super) const END: &[u8] = b"end 0 0\n";
static ZEROS: [u8; BLOCK] = [0; BLOCK];

/// Writes each piece after a line with the segment's name, its first block and its number of blocks. An empty piece follows at the end,
/// unless the segment is incomplete. Returns the number of bytes that were read.
pub(super) async fn send(
    name: &str,
    size: u64,
    from: &mut (impl AsyncRead + Unpin),
    to: &mut (impl AsyncWrite + Unpin),
) -> io::Result<u64> {
    let (blocks, mut block, mut piece) = (size / BLOCK as u64, vec![0; BLOCK], Vec::new());
    for number in 0..blocks {
        match from.read_exact(&mut block).await {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(number * BLOCK as u64),
            read => read?,
        };
        let is_empty = block == ZEROS;
        if !is_empty {
            piece.extend_from_slice(&block);
        }
        if !piece.is_empty() && (is_empty || piece.len() == LONGEST || number + 1 == blocks) {
            let count = (piece.len() / BLOCK) as u64;
            to.write_all(format!("{name} {} {count}\n", number + u64::from(!is_empty) - count).as_bytes()).await?;
            to.write_all(&piece).await?;
            piece.clear();
        }
    }
    to.write_all(format!("{name} {blocks} 0\n").as_bytes()).await?;
    Ok(blocks * BLOCK as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What is sent for a segment of `size` blocks with these bytes in them. Each block that is sent appears as its byte.
    async fn sent(bytes: &str, size: usize) -> String {
        let segment =
            Vec::from_iter(bytes.bytes().flat_map(|byte| [vec![0; BLOCK - 1], vec![if byte == b'-' { 0 } else { byte }]]));
        let mut output = Vec::new();
        let read = send("S", (size * BLOCK) as u64, &mut segment.concat().as_slice(), &mut output).await.unwrap();
        assert_eq!(read, (bytes.len() * BLOCK) as u64);
        output.retain(|byte| *byte != 0);
        String::from_utf8(output).unwrap()
    }

    #[tokio::test]
    async fn only_the_blocks_with_data_are_sent_and_only_a_whole_segment_is_ended() {
        assert_eq!(sent("a---", 4).await, "S 0 1\naS 4 0\n");
        assert_eq!(sent("-ab-c", 5).await, "S 1 2\nabS 4 1\ncS 5 0\n");
        assert_eq!(sent("a-", 4).await, "S 0 1\na");
        assert_eq!(sent(&"x".repeat(257), 257).await, format!("S 0 256\n{}S 256 1\nxS 257 0\n", "x".repeat(256)));
    }
}
