// Reads, writes and syncs small files. Errors name the path and the system's reason.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus {

// Of files that hold a key or a password.
inline constexpr int kSecretMode = 0600;

// Returns "WHAT: " and the text of errno.
Error errno_error(const std::string& what, Code code = Code::kInternal);

// `code`: of the error.
Result<std::string> read_file(const std::string& path, Code code = Code::kInternal);
// For these two, a file that can't be read is empty.
std::string read_or_empty(const std::string& path);
std::vector<std::string> read_lines(const std::string& path);

struct WriteMode {
  int mode = 0666;     // of a new file, less the umask
  bool exact = false;  // sets `mode` regardless of the umask and of an existing file
  bool sync = false;
};
// Keeps the inode, as mounted files and those of the kernel need. Readers may see a part.
Status write_in_place(const std::string& path, std::string_view content, WriteMode how = {});
// Writes the file `path` + `suffix` and renames it.
Status write_atomically(const std::string& path, std::string_view content, WriteMode how = {},
                        const char* suffix = ".new");
// Writes atomically, synced, with exactly this mode: kSecretMode for secrets.
Status write_file(const std::string& path, std::string_view content, int mode = 0644);
// Returns false with errno set if not everything was written.
bool write_all(int fd, std::string_view content);

Status make_directories(const std::string& path, int mode = 0755);
bool exists(const std::string& path);

// A name survives a power cut once its directory was synced. These three return kUnavailable.
Status sync_directory(const std::string& path);
// Makes the file's content durable, whoever wrote it.
Status sync_file(const std::string& path);
// Creates a private directory if needed, and makes its name durable.
Status make_durable_directory(const std::string& path);

}  // namespace kubus
