#include "services/store/restore/restore.h"

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>

#include "services/common/host/os/file_lock.h"
#include "services/common/host/os/files.h"
#include "services/history/records/file/file.h"
#include "services/store/engine/lmdb.h"
#include "services/store/restore/rules.h"

namespace kubus::store {
namespace {

namespace fs = std::filesystem;

// Exists in a directory while it is being filled, locked by the process that fills it.
constexpr const char* kUnfinished = "/unfinished";

Error system_error(const std::string& what) {
  return errno_error(what, Code::kUnavailable);
}

bool holds_state(const std::string& directory) {
  if (fs::exists(directory + "/tables/data.mdb")) return true;
  std::error_code code;
  for (const auto& item : fs::directory_iterator(directory + "/journal", code)) {
    if (item.path().extension() == ".seg") return true;
  }
  return false;
}

class Restore {
 public:
  explicit Restore(const RestoreOptions& o)
      : o_(o), directory_(trimmed(fs::absolute(o.directory))), work_(directory_ + ".restoring") {}

  Result<RestoredState> run() {
    if (Status s = check_existing(); !s) return s.error();
    if (Status s = begin(); !s) return s.error();
    Status s = fill();
    if (s) s = put_in_place();
    if (!s) {
      std::error_code ignored;
      if (fs::exists(work_ + kUnfinished)) fs::remove_all(work_, ignored);
      return s.error();
    }
    return out_;
  }

 private:
  static std::string trimmed(std::string path) {
    while (path.size() > 1 && path.back() == '/') path.pop_back();
    return path;
  }

  Status check_existing() {
    if (!fs::exists(directory_)) return {};
    present_ = true;
    if (!holds_state(directory_)) return {};
    if (!o_.replace) {
      return Error(Code::kConflict, directory_ +
                                        " has a state; --replace sets it aside "
                                        "and puts the restored one in its place");
    }
    bool mine = present_lock_.try_take(directory_ + "/journal/lock", O_RDWR) || errno == ENOENT;
    return mine ? Status() : Error(Code::kConflict, "a running store uses " + directory_);
  }

  // Creates the directory to fill. Removes an unfinished restore, but keeps a former state that was
  // to be set aside.
  Status begin() {
    bool whole = fs::exists(work_) && !fs::exists(work_ + kUnfinished) && !fs::is_empty(work_);
    if (whole) {
      if (Status s = set_aside(); !s) return s;
    }
    if (Status s = make_durable_directory(work_); !s) return s;
    if (!work_lock_.try_take(work_ + kUnfinished, O_RDWR | O_CREAT)) {
      return errno == EWOULDBLOCK ? Error(Code::kConflict, "another restore works in " + work_)
                                  : system_error("making " + work_ + kUnfinished);
    }
    std::error_code code;
    fs::remove_all(work_ + "/tables", code);
    return code ? Status(Error(Code::kUnavailable, work_ + ": " + code.message())) : Status();
  }

  Status fill() {
    std::string tables = work_ + "/tables";
    auto keys = o_.secrets_keys.empty() ? secrets::KeyRing() : read_keys(o_.secrets_keys);
    if (!keys) return keys.error();
    std::function<bool(uint64_t)> has_key;
    if (o_.without_secrets) has_key = [&keys](uint64_t id) { return keys->find(id) != nullptr; };
    {
      auto engine = open_lmdb({.directory = tables, .map_size = o_.map_bytes, .bulk = true});
      if (!engine) return engine.error();
      auto loaded = load_archive(o_.file, engine->get(),
                                 {.to_revision = o_.to_revision,
                                  .to_time_ns = o_.to_time_ns,
                                  .indexed_of = indexed_of,
                                  .progress = o_.progress,
                                  .jump_at_ns = o_.now_ns,
                                  .has_key = has_key});
      if (!loaded) return loaded.error();
      out_.loaded = *std::move(loaded);
    }
    if (Status s = check_keys(*keys); !s) return s;
    if (Status s = leave_settings(); !s) return s;
    if (Status s = sync_file(tables + "/data.mdb"); !s) return s;
    return sync_directory(tables);
  }

  // The next `kubus up` takes them. Here they appear together with the state that they belong to.
  Status leave_settings() const {
    auto reader = archive::FileReader::open(o_.file);
    if (!reader) return reader.error();
    const std::string& settings = (*reader)->header().settings;
    return settings.empty() ? Status() : write_file(work_ + "/settings.json", settings);
  }

  Status check_keys(const secrets::KeyRing& keys) const {
    if (o_.secrets_keys.empty()) return {};
    for (uint64_t id : out_.loaded.keys) {
      if (keys.find(id) != nullptr) continue;
      return Error(Code::kBadRequest,
                   o_.file + ": its Secrets are encrypted under the key " + secrets::id_text(id) +
                       ", which " + o_.secrets_keys +
                       " does not hold; add it to that file. If it is lost, `kubus restore "
                       "--without-secrets` restores everything else");
    }
    return {};
  }

  // Exchanges both directories in one step, so a state exists under the name at any moment.
  Status put_in_place() {
    std::string mark = work_ + kUnfinished;
    if (::unlink(mark.c_str()) != 0) return system_error("removing " + mark);
    if (Status s = sync_directory(work_); !s) return s;
    int rc = present_ ? ::renameat2(AT_FDCWD, work_.c_str(), AT_FDCWD, directory_.c_str(),
                                    RENAME_EXCHANGE)
                      : ::rename(work_.c_str(), directory_.c_str());
    if (rc != 0) return system_error("putting " + work_ + " in the place of " + directory_);
    if (present_) {
      std::error_code ignored;
      bool nothing = !holds_state(work_);
      if (nothing) fs::remove_all(work_, ignored);
      if (Status s = nothing ? Status() : set_aside(); !s) return s;
    }
    return sync_directory(fs::path(directory_).parent_path());
  }

  Status set_aside() {
    for (int n = 1;; ++n) {
      std::string name = directory_ + ".old-" + std::to_string(n);
      if (fs::exists(name)) continue;
      if (::rename(work_.c_str(), name.c_str()) != 0) return system_error("naming " + name);
      out_.aside = name;
      return {};
    }
  }

  const RestoreOptions& o_;
  std::string directory_, work_;
  bool present_ = false;
  FileLock present_lock_, work_lock_;
  RestoredState out_;
};

}  // namespace

Result<RestoredState> restore(const RestoreOptions& options) {
  return Restore(options).run();
}

}  // namespace kubus::store
