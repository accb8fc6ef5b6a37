// Whether the files in a claim's backup belong together. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace kubus::backups {

enum class Database : uint8_t { kNone, kPostgres, kMariaDb, kMySql, kRedis, kSqlite };
inline constexpr std::array<std::string_view, 6> kDatabaseNames = {"",      "postgres", "mariadb",
                                                                   "mysql", "redis",    "sqlite"};

// How the files were read.
enum class Reading : uint8_t {
  kUnknown,  // nodes of 0.3.0 don't report it
  kUnchanged,
  kChanged,  // while restic read them
  kCommand,  // after a Pod's own command
  kDatabase,
  kSnapshot
};
inline constexpr std::array<std::string_view, 6> kReadingNames = {
    "", "unchanged", "changed", "command", "database", "snapshot"};

struct Consistency {
  Reading reading = Reading::kUnknown;
  // kChanged: the database whose files have changed, if any. kDatabase: the one that was copied.
  Database database = Database::kNone;

  // Whether the copy may be a corrupt database.
  bool is_torn() const { return reading == Reading::kChanged && database != Database::kNone; }
};

// Of a claim whose last backup is kChanged: the name of the database, or else "files".
inline constexpr const char* kChangedAnnotation = "kubus.io/backup-changed";

inline std::string_view name_of(Database database) {
  return kDatabaseNames.at(static_cast<size_t>(database));
}
inline std::string_view name_of(Reading reading) {
  return kReadingNames.at(static_cast<size_t>(reading));
}

// For an unknown name, these two return the first value.
inline Database database_named(std::string_view name) {
  size_t index = std::ranges::find(kDatabaseNames, name) - kDatabaseNames.begin();
  return static_cast<Database>(index % kDatabaseNames.size());
}
inline Reading reading_named(std::string_view name) {
  size_t index = std::ranges::find(kReadingNames, name) - kReadingNames.begin();
  return static_cast<Reading>(index % kReadingNames.size());
}

// Returns what to do about files that change during backups.
inline std::string remedy_for_changes(Database database) {
  if (database == Database::kNone)
    return "if they must match each other, use the StorageClass snapshots or a backup command";
  return "add `backup.kubus.io/database: " + std::string(name_of(database)) +
         "` to the annotations of its Pod, or to the labels of its Compose service";
}

// Returns the end of a line about a claim's backup; "" unless it is kChanged.
inline std::string warning_of(const Consistency& consistency) {
  if (consistency.reading != Reading::kChanged) return "";
  if (consistency.database == Database::kNone) return "; files changed while they were copied";
  return "; WARNING: a database's files changed while they were copied, so the copy may be "
         "corrupt: " +
         remedy_for_changes(consistency.database);
}

}  // namespace kubus::backups
