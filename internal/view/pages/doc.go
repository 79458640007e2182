// Package pages is the layer between SQLite and the files of the views. It guarantees two things:
//
//   - A page that differs from the one that was written is never returned.
//   - The unallocated space of a page in the database is zero, so it keeps no copy of a deleted row.
//
// The package does not link SQLite. It requires pages of 4 KiB, fewer than 2^25 of them, and no auto_vacuum.
//
// # Cache
//
// Queries share one cache of verified pages and frames, of a fixed size. It returns the same bytes as the files, and
// keeps no data that has left them; cache.go has the argument. The writer does not read from it, so a checkpoint never
// copies from it. Corruption of a cached page is found when that is next read from disk.
//
// # Format
//
// The database NAME.db and its write-ahead log (WAL) keep SQLite's format. NAME.crc has a header in its first 4 KiB
// (sums.go), followed by the CRC-32C of each page. The checksums of the WAL's frames are only in memory. They are
// computed when a frame is written, or at the start from the frames that pass SQLite's own checksums.
//
// A database without NAME.crc cannot be opened. Neither can one whose WAL this layer has not begun.
//
// # Crashes
//
// Only a checkpoint writes to the database, and it first syncs the WAL. The checksums are synced with the database,
// before the WAL can be reused. A page whose checksum is outdated after a crash is therefore read from the WAL, and
// written again by the next checkpoint.
//
// SQLite discards the WAL from its first invalid frame on. That only loses commits, unless later frames are in the
// database already: the earlier frames would then replace some of its pages with older ones. The header records how
// many frames were copied, so that this case is detected as corruption.
package pages
