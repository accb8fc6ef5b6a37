// Copies SQLite databases while they are in use, with SQLite's backup API. The node does that,
// because few images have the program sqlite3.
//
// Invariant: SQLite reads a Pod's file only in a process whose root directory is the volume, and
// whose only capability is to open the files there.
#pragma once

#include <string>
#include <vector>

namespace kubus::kubelet {

// kubus-kubelet --copy-sqlite VOLUME FOLDER PATH…
inline constexpr const char* kCopySqliteOption = "--copy-sqlite";

// Creates the folder with the copies, as 0, 1, …. A file that is gone or isn't a
// database gets none. Prints the reason for a failure, and returns the exit code. Forks.
int copy_sqlite_databases(const std::string& volume, const std::string& folder,
                          const std::vector<std::string>& paths);

}  // namespace kubus::kubelet
