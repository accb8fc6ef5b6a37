// Copies SQLite databases while they are in use. The node does that, because few images have the
// program sqlite3.
//
// Programs lock their databases in different ways, and many don't wait for a lock. So this reads a
// database and its journal as plain files, until they are from one instant. If they keep changing,
// it pauses the containers for the last pass. SQLite then recovers the copy as after a crash.
//
// Invariant: the volume is only read, and no lock is taken that makes a write fail.
// Invariant: SQLite reads a Pod's data only in a process whose root directory has just that copy,
// and whose only capability is to open the files there.
#pragma once

#include <string>
#include <vector>

namespace kubus::kubelet {

// kubus-kubelet --copy-sqlite VOLUME FOLDER MAX_BYTES FREEZER_FILE CONTAINER,… PATH…
inline constexpr const char* kCopySqliteOption = "--copy-sqlite";

// Creates the folder with the copies, as 0, 1, …. Only a complete copy has such a name. A file that
// is gone or isn't a database gets none. Continues after a failure, prints its reason, and returns
// the exit code. Forks.
int copy_sqlite_databases(const std::vector<std::string>& arguments);

}  // namespace kubus::kubelet
