#include "services/store/engine/lmdb.h"

#include <fcntl.h>
#include <lmdb.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <numeric>
#include <thread>
#include <utility>
#include <vector>

#include "schemas/lib/base/check.h"
#include "schemas/lib/options/crash.h"
#include "services/common/host/os/files.h"
#include "services/store/journal/crc32c.h"

namespace kubus::store {
namespace {

constexpr std::array<const char*, kKeyspaces> kNames = {"meta",    "objects", "dead",   "journal",
                                                        "secrets", "history", "lanes",  "marks",
                                                        "index",   "audit",   "latest", "causes"};

// This file marks tables that are to be copied at the next opening.
constexpr const char* kScrubMark = "/scrub";
constexpr const char* kReserveFile = "/reserve";
// The reserve is created once this much is free, so that it never causes a shortage.
constexpr uint64_t kReserveBytes = 16 << 20, kRoomForReserve = 192 << 20;

// Beside LMDB's own codes.
constexpr int kTruncated = MDB_KEYEXIST - 1;
constexpr const char* kRemedy =
    "; restore a backup with `kubus restore FILE --replace`, or remove this member of a replicated "
    "store and join again";

Error failure(const std::string& what, int rc) {
  if (rc == kTruncated) return Error(Code::kInvalid, what + ": data.mdb is truncated" + kRemedy);
  if (rc == MDB_INVALID || rc == MDB_CORRUPTED)
    return Error(Code::kInvalid, what + ": data.mdb is damaged: " + mdb_strerror(rc) + kRemedy);
  return Error(Code::kUnavailable, what + ": " + mdb_strerror(rc));
}

MDB_val val(ByteView b) {
  return {b.size(), const_cast<uint8_t*>(b.data())};
}
ByteView view(const MDB_val& v) {
  return {static_cast<const uint8_t*>(v.mv_data), v.mv_size};
}

// LMDB doesn't check its file. So each value is followed by a checksum of its table, key and bytes.
// Its eight bytes keep values aligned whose length is a multiple of 8.
constexpr size_t kChecksumBytes = 8;

uint64_t checksum_of(size_t space, ByteView key, ByteView value) {
  const uint8_t head[] = {static_cast<uint8_t>(space), static_cast<uint8_t>(key.size()),
                          static_cast<uint8_t>(key.size() >> 8)};
  return crc32c(crc32c(crc32c(0, head), key), value);
}

// Returns the value without its checksum, or nullopt if it was altered.
std::optional<ByteView> verified(size_t space, ByteView key, ByteView stored) {
  if (stored.size() < kChecksumBytes) return std::nullopt;
  ByteView value = stored.first(stored.size() - kChecksumBytes);
  uint64_t checksum = 0;
  std::memcpy(&checksum, value.data() + value.size(), kChecksumBytes);
  if (checksum != checksum_of(space, key, value)) return std::nullopt;
  return value;
}

std::string damage(const std::string& directory, size_t space, ByteView key) {
  std::string shown;
  for (uint8_t c : key) shown += c > 0x20 && c < 0x7f ? static_cast<char>(c) : '.';
  return directory + "/data.mdb is damaged: \"" + shown + "\" of the table " + kNames[space] +
         " was altered" + kRemedy;
}

// The environment and its tables. Shared, because snapshots can outlive the engine.
struct Environment {
  MDB_env* env = nullptr;
  std::array<MDB_dbi, kKeyspaces> dbi{};
  std::string directory;
  bool bulk = false;

  ~Environment() {
    if (env != nullptr) mdb_env_close(env);
  }
  MDB_dbi of(Keyspace space) const { return dbi[static_cast<size_t>(space)]; }
  // Ends the process if the value was altered.
  ByteView value(Keyspace space, ByteView key, ByteView stored) const {
    auto n = static_cast<size_t>(space);
    auto found = verified(n, key, stored);
    if (found) return *found;
    std::fprintf(stderr, "%s\n", damage(directory, n, key).c_str());
    std::abort();
  }
};

int put_with_checksum(MDB_cursor* cursor, const Put& put, unsigned flags) {
  MDB_val k = val(put.key), v{put.value.size() + kChecksumBytes, nullptr};
  int rc = mdb_cursor_put(cursor, &k, &v, flags | MDB_RESERVE);
  if (rc != 0) return rc;
  uint64_t checksum = checksum_of(static_cast<size_t>(put.space), put.key, put.value);
  auto* to = static_cast<uint8_t*>(v.mv_data);
  std::copy(put.value.begin(), put.value.end(), to);
  std::memcpy(to + put.value.size(), &checksum, kChecksumBytes);
  return 0;
}

class LmdbCursor : public Cursor {
 public:
  LmdbCursor(MDB_txn* txn, const Environment& environment, Keyspace space)
      : environment_(environment), space_(space) {
    KUBUS_CHECK(mdb_cursor_open(txn, environment.of(space), &cursor_) == 0);
  }
  ~LmdbCursor() override { mdb_cursor_close(cursor_); }

  void lower_bound(ByteView key) override {
    if (key.empty()) return move(MDB_FIRST);
    key_ = val(key);
    move(MDB_SET_RANGE);
  }
  void last() override { move(MDB_LAST); }
  void next() override { move(MDB_NEXT); }
  void prev() override { move(MDB_PREV); }
  bool valid() const override { return valid_; }
  ByteView key() const override { return view(key_); }
  ByteView value() const override { return environment_.value(space_, view(key_), view(value_)); }

 private:
  void move(MDB_cursor_op op) { valid_ = mdb_cursor_get(cursor_, &key_, &value_, op) == 0; }

  const Environment& environment_;
  Keyspace space_;
  MDB_cursor* cursor_ = nullptr;
  MDB_val key_{}, value_{};
  bool valid_ = false;
};

class LmdbSnapshot : public Snapshot {
 public:
  LmdbSnapshot(std::shared_ptr<const Environment> environment, MDB_txn* txn)
      : environment_(std::move(environment)), txn_(txn) {}
  ~LmdbSnapshot() override { mdb_txn_abort(txn_); }

  std::optional<ByteView> get(Keyspace space, ByteView key) const override {
    MDB_val k = val(key), v;
    if (mdb_get(txn_, environment_->of(space), &k, &v) != 0) return std::nullopt;
    return environment_->value(space, key, view(v));
  }
  std::unique_ptr<Cursor> cursor(Keyspace space) const override {
    return std::make_unique<LmdbCursor>(txn_, *environment_, space);
  }

 private:
  std::shared_ptr<const Environment> environment_;
  MDB_txn* txn_;
};

// Writes one keyspace's part of a transaction. Keys after the last one are appended, which fills
// pages completely.
class SpaceWriter {
 public:
  SpaceWriter(MDB_txn* txn, MDB_dbi dbi) : txn_(txn), dbi_(dbi) {}
  ~SpaceWriter() {
    if (cursor_ != nullptr) mdb_cursor_close(cursor_);
  }
  SpaceWriter(const SpaceWriter&) = delete;

  int write(const Put& put) {
    KUBUS_CHECK(!put.key.empty() && put.key.size() <= kMaxKey);
    if (int rc = open(); rc != 0) return rc;
    if (put.erase) {
      MDB_val k = val(put.key);
      int rc = mdb_del(txn_, dbi_, &k, nullptr);
      if (as_text(put.key) == as_text(last_)) stale_ = true;
      return rc == MDB_NOTFOUND ? 0 : rc;
    }
    bool append = after_last(put.key);
    int rc = put_with_checksum(cursor_, put, append ? MDB_APPEND : 0);
    if (rc == 0 && append) last_.assign(put.key.begin(), put.key.end());
    return rc;
  }

 private:
  int open() {
    if (cursor_ == nullptr) {
      if (int rc = mdb_cursor_open(txn_, dbi_, &cursor_); rc != 0) return rc;
      stale_ = true;
    }
    if (!stale_) return 0;
    MDB_val k, v;
    int rc = mdb_cursor_get(cursor_, &k, &v, MDB_LAST);
    if (rc != 0 && rc != MDB_NOTFOUND) return rc;
    ByteView last = rc == 0 ? view(k) : ByteView();
    last_.assign(last.begin(), last.end());
    stale_ = false;
    return 0;
  }
  bool after_last(ByteView key) const { return as_text(key) > as_text(last_); }

  MDB_txn* txn_;
  MDB_dbi dbi_;
  MDB_cursor* cursor_ = nullptr;
  Buffer last_;
  bool stale_ = true;  // last_ and the cursor must be read again
};

// Calls `each` for the pages that transactions up to `last` have freed.
void for_free_pages(MDB_txn* txn, size_t last, const auto& each) {
  MDB_cursor* cursor = nullptr;  // LMDB's table of them: transaction → count, page numbers
  MDB_val k, v;
  KUBUS_CHECK(mdb_cursor_open(txn, 0, &cursor) == 0);
  auto number = [](const MDB_val& in, size_t index) {
    size_t out = 0;
    std::memcpy(&out, view(in).data() + index * sizeof out, sizeof out);
    return out;
  };
  while (mdb_cursor_get(cursor, &k, &v, MDB_NEXT) == 0 && number(k, 0) <= last) {
    for (size_t i = 1; i < v.mv_size / sizeof(size_t) && i <= number(v, 0); ++i) each(number(v, i));
  }
  mdb_cursor_close(cursor);
}

// Returns the transaction of the oldest snapshot in any process. LMDB reports them only as text.
size_t oldest_snapshot(MDB_env* env) {
  size_t oldest = SIZE_MAX;
  auto on_line = [](const char* line, void* out) {
    size_t id = 0;
    if (std::sscanf(line, "%*d %*x %zu", &id) == 1)
      *static_cast<size_t*>(out) = std::min(*static_cast<size_t*>(out), id);
    return 0;
  };
  return mdb_reader_list(env, on_line, &oldest) < 0 || oldest == SIZE_MAX ? 0 : oldest;
}

// The file of an open environment.
struct DataFile {
  explicit DataFile(MDB_env* env) {
    MDB_stat tables;
    KUBUS_CHECK(mdb_env_get_fd(env, &fd) == 0 && mdb_env_info(env, &info) == 0 &&
                mdb_env_stat(env, &tables) == 0);
    page_bytes = tables.ms_psize;
    struct stat status {};
    fstat(fd, &status);
    pages = static_cast<size_t>(status.st_size) / page_bytes;
    disk_bytes = static_cast<uint64_t>(status.st_blocks) * 512;
  }
  // Turns the pages from `first` to before `end` into a hole. Some file systems can't.
  bool punch(size_t first, size_t end) const {
    return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                     static_cast<off_t>(first * page_bytes),
                     static_cast<off_t>((end - first) * page_bytes)) == 0;
  }

  mdb_filehandle_t fd = -1;
  MDB_envinfo info{};
  size_t page_bytes = 0, pages = 0;
  uint64_t disk_bytes = 0;
};

class LmdbEngine : public Engine {
 public:
  explicit LmdbEngine(std::shared_ptr<const Environment> environment, bool reserve = false)
      : e_(std::move(environment)), reserve_(reserve ? e_->directory + kReserveFile : "") {
    keep_reserve();
  }

  Result<std::shared_ptr<const Snapshot>> snapshot() const override {
    MDB_txn* txn = nullptr;
    if (int rc = mdb_txn_begin(e_->env, nullptr, MDB_RDONLY, &txn); rc != 0) {
      return failure("reading " + e_->directory, rc);
    }
    return std::shared_ptr<const Snapshot>(std::make_shared<LmdbSnapshot>(e_, txn));
  }

  Status write(std::span<const Put> puts) override {
    int rc = commit(puts);
    // A short write on a full disk is reported as EIO.
    if (rc != 0 && !reserve_.empty() && disk_free() < kReserveBytes &&
        unlink(reserve_.c_str()) == 0)
      rc = commit(puts);
    if (rc != 0) return failed(rc);
    if (e_->bulk) begin_writeback();
    keep_reserve();
    return {};
  }

  // A snapshot uses no page that its own transaction or an earlier one has freed. The one taken
  // here is of the last transaction, which is durable, so recovery needs none of these pages.
  void trim() override {
    MDB_txn* txn = nullptr;
    if (e_->bulk || mdb_txn_begin(e_->env, nullptr, MDB_RDONLY, &txn) != 0) return;
    std::vector<size_t> pages;
    for_free_pages(txn, oldest_snapshot(e_->env), [&](size_t page) { pages.push_back(page); });
    mdb_txn_abort(txn);
    std::ranges::sort(pages);
    DataFile file(e_->env);
    for (size_t first = 0, end = 0; first < pages.size(); first = end) {
      while (end < pages.size() && pages[end] - pages[first] == end - first) ++end;
      if (!file.punch(pages[first], pages[end - 1] + 1)) return;
    }
    // What a failed write has left.
    if (file.pages > file.info.me_last_pgno + 1) file.punch(file.info.me_last_pgno + 1, file.pages);
  }

  Status scrub() override {
    std::string path = e_->directory + kScrubMark;
    int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return failure("making " + path, errno);
    close(fd);
    return sync_directory(e_->directory);
  }

  EngineUsage usage() const override {
    EngineUsage usage;
    DataFile file(e_->env);
    usage.size = file.info.me_mapsize;
    usage.used = (file.info.me_last_pgno + 1) * file.page_bytes;
    // Freed pages count as used until the map is nearly full, because counting them walks LMDB's
    // list of free pages.
    if (usage.used > usage.size / 4 * 3) usage.used -= free_pages() * file.page_bytes;
    usage.disk_free = disk_free();
    measure_tables(&usage);
    uint64_t live = std::accumulate(usage.tables.begin(), usage.tables.end(), uint64_t{0});
    usage.unused = file.disk_bytes - std::min(file.disk_bytes, live);
    return usage;
  }

 private:
  uint64_t disk_free() const {
    struct statvfs fs;
    return statvfs(e_->directory.c_str(), &fs) == 0 ? uint64_t{fs.f_bavail} * fs.f_frsize : 0;
  }

  void keep_reserve() const {
    if (reserve_.empty() || exists(reserve_) || disk_free() < kRoomForReserve) return;
    int fd = ::open(reserve_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0) return;
    if (posix_fallocate(fd, 0, kReserveBytes) != 0) unlink(reserve_.c_str());
    close(fd);
  }

  int commit(std::span<const Put> puts) {
    MDB_txn* txn = nullptr;
    if (int rc = mdb_txn_begin(e_->env, nullptr, 0, &txn); rc != 0) return rc;
    int rc = write_all(txn, puts);
    if (rc == 0) return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return rc;
  }

  // Starts writing to disk early, which shortens the one sync at the end.
  void begin_writeback() const {
    mdb_filehandle_t fd;
    if (mdb_env_get_fd(e_->env, &fd) == 0) sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
  }

  int write_all(MDB_txn* txn, std::span<const Put> puts) {
    std::array<std::unique_ptr<SpaceWriter>, kKeyspaces> writers;
    for (const Put& put : puts) {
      auto& writer = writers[static_cast<size_t>(put.space)];
      if (!writer) writer = std::make_unique<SpaceWriter>(txn, e_->of(put.space));
      if (int rc = writer->write(put); rc != 0) return rc;
    }
    return 0;
  }

  Error failed(int rc) const {
    if (rc == MDB_MAP_FULL)
      return Error(Code::kUnavailable, "the store's map in " + e_->directory + " is full");
    return failure("writing " + e_->directory, rc);
  }

  // LMDB keeps the page counts of its tables up to date.
  void measure_tables(EngineUsage* usage) const {
    MDB_txn* txn = nullptr;
    if (mdb_txn_begin(e_->env, nullptr, MDB_RDONLY, &txn) != 0) return;
    for (size_t i = 0; i < kKeyspaces; ++i) {
      MDB_stat s;
      if (mdb_stat(txn, e_->dbi[i], &s) != 0) continue;
      usage->tables[i] = (s.ms_branch_pages + s.ms_leaf_pages + s.ms_overflow_pages) * s.ms_psize;
    }
    mdb_txn_abort(txn);
  }

  uint64_t free_pages() const {
    MDB_txn* txn = nullptr;
    if (mdb_txn_begin(e_->env, nullptr, MDB_RDONLY, &txn) != 0) return 0;
    uint64_t pages = 0;
    for_free_pages(txn, SIZE_MAX, [&](size_t) { ++pages; });
    mdb_txn_abort(txn);
    return pages;
  }

  std::shared_ptr<const Environment> e_;
  std::string reserve_;  // its path; "": none is kept
};

int open_tables(Environment* e, bool read_only) {
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(e->env, nullptr, read_only ? MDB_RDONLY : 0, &txn); rc != 0) return rc;
  for (size_t i = 0; i < kKeyspaces; ++i) {
    if (int rc = mdb_dbi_open(txn, kNames[i], read_only ? 0 : MDB_CREATE, &e->dbi[i]); rc != 0) {
      mdb_txn_abort(txn);
      return rc;
    }
  }
  return mdb_txn_commit(txn);
}

// Reading a page behind the file's end raises SIGBUS. A sound file may lack its last pages too, if
// they were freed before they were written. The list of free pages may itself be behind the end, so
// a child process reads it.
int check_length(MDB_env* env) {
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(env, nullptr, MDB_RDONLY, &txn); rc != 0) return rc;
  std::unique_ptr<MDB_txn, void (*)(MDB_txn*)> ends(txn, mdb_txn_abort);
  DataFile file(env);
  // A newer transaction: a store is running, and has checked the file.
  if (file.pages > file.info.me_last_pgno || file.info.me_last_txnid != mdb_txn_id(txn)) return 0;
  pid_t child = fork();
  if (child < 0) return errno;
  if (child == 0) {
    std::signal(SIGBUS, [](int) { _exit(1); });
    size_t end = file.pages;
    for_free_pages(txn, SIZE_MAX, [&](size_t page) { end += page >= file.pages ? 1 : 0; });
    _exit(end > file.info.me_last_pgno ? 0 : 1);
  }
  int status = 0;
  while (waitpid(child, &status, 0) < 0) {
    if (errno != EINTR) return errno;
  }
  return status == 0 ? 0 : kTruncated;
}

// Halves the size until the map fits. A kernel with 39 address bits gives a process 512 GiB, and
// copying tables takes two maps.
int map_environment(const LmdbOptions& options, const std::string& path, unsigned flags,
                    Environment* e) {
  constexpr uint64_t kMinBytes = uint64_t{1} << 30;
  for (uint64_t bytes = options.map_size;; bytes /= 2) {
    if (int rc = mdb_env_create(&e->env); rc != 0) return rc;
    if (int rc = mdb_env_set_mapsize(e->env, bytes); rc != 0) return rc;
    if (int rc = mdb_env_set_maxdbs(e->env, kKeyspaces); rc != 0) return rc;
    if (int rc = mdb_env_set_maxreaders(e->env, options.readers); rc != 0) return rc;
    // Snapshots aren't bound to threads: the loop creates them, workers may release them.
    int rc = mdb_env_open(e->env, path.c_str(), MDB_NOTLS | flags, 0600);
    if (rc != ENOMEM || bytes < 2 * kMinBytes) return rc;
    mdb_env_close(e->env);
    e->env = nullptr;
  }
}

int open_environment(const LmdbOptions& options, const std::string& path, unsigned flags,
                     Environment* e) {
  // LMDB would take an empty file for a new one. It begins with two pages of its own.
  constexpr off_t kMinPageBytes = 4096;
  struct stat file {};
  if (stat((path + "/data.mdb").c_str(), &file) == 0 && file.st_size < 2 * kMinPageBytes)
    return kTruncated;
  if (int rc = map_environment(options, path, flags, e); rc != 0) return rc;
  int dead = 0;
  mdb_reader_check(e->env, &dead);
  if (int rc = check_length(e->env); rc != 0) return rc;
  return open_tables(e, (flags & MDB_RDONLY) != 0);
}

Status check_space(const Environment& e, size_t space) {
  MDB_txn* txn = nullptr;
  if (int rc = mdb_txn_begin(e.env, nullptr, MDB_RDONLY, &txn); rc != 0)
    return failure("reading " + e.directory, rc);
  std::unique_ptr<MDB_txn, void (*)(MDB_txn*)> ends(txn, mdb_txn_abort);
  MDB_stat stat;
  MDB_cursor* cursor = nullptr;
  if (int rc = mdb_stat(txn, e.dbi[space], &stat); rc != 0) return failure("reading", rc);
  if (int rc = mdb_cursor_open(txn, e.dbi[space], &cursor); rc != 0) return failure("reading", rc);
  std::unique_ptr<MDB_cursor, void (*)(MDB_cursor*)> closes(cursor, mdb_cursor_close);
  MDB_val k, v;
  size_t count = 0;
  std::string_view last;
  for (; mdb_cursor_get(cursor, &k, &v, MDB_NEXT) == 0; ++count) {
    bool rises = count == 0 || as_text(view(k)) > last;
    if (!rises || !verified(space, view(k), view(v)))
      return Error(Code::kInvalid, damage(e.directory, space, view(k)));
    last = as_text(view(k));
  }
  if (count != stat.ms_entries)
    return Error(Code::kInvalid, e.directory + "/data.mdb is damaged: the table " + kNames[space] +
                                     " has lost entries" + kRemedy);
  return {};
}

// Reads all entries. Otherwise those of a damaged page would appear missing, or be returned
// altered. The journal is about half of the work, so a second thread takes the other tables.
Status check_all(const Environment& e) {
  std::array<Status, kKeyspaces> results;
  std::atomic<size_t> next = 0;
  auto check_rest = [&] {
    for (size_t space = next++; space < kKeyspaces; space = next++) {
      results[space] = check_space(e, space);
      // LMDB trusts its pages: more damage could end the process before this one is reported.
      if (!results[space].ok()) next = kKeyspaces;
    }
  };
  std::thread other(check_rest);
  check_rest();
  other.join();
  auto failed = std::ranges::find_if(results, [](const Status& s) { return !s.ok(); });
  return failed == results.end() ? Status() : *failed;
}

// LMDB can't open an incomplete environment, so it is renamed when it is complete and durable.
Status make_environment(const LmdbOptions& options) {
  std::string data = options.directory + "/data.mdb", fresh = data + ".new";
  if (access(data.c_str(), F_OK) == 0) return {};
  for (const char* rest : {"", "-lock"}) unlink((fresh + rest).c_str());
  {
    Environment e;
    if (int rc = open_environment(options, fresh, MDB_NOSUBDIR, &e); rc != 0)
      return failure("making " + fresh, rc);
  }
  unlink((fresh + "-lock").c_str());
  if (rename(fresh.c_str(), data.c_str()) != 0) return failure("naming " + data, errno);
  return {};
}

// Appends entries to a table in order, with a commit after each kCopyBytes.
class SpaceCopy {
 public:
  SpaceCopy(const Environment& to, size_t space) : env_(to.env), dbi_(to.dbi[space]) {}
  ~SpaceCopy() { mdb_txn_abort(txn_); }
  SpaceCopy(const SpaceCopy&) = delete;

  int put(MDB_val k, MDB_val v) {
    if (txn_ == nullptr) {
      if (int rc = mdb_txn_begin(env_, nullptr, 0, &txn_); rc != 0) return rc;
    }
    if (int rc = mdb_put(txn_, dbi_, &k, &v, MDB_APPEND); rc != 0) return rc;
    bytes_ += k.mv_size + v.mv_size;
    return bytes_ < kCopyBytes ? 0 : commit();
  }
  int commit() {
    bytes_ = 0;
    MDB_txn* txn = std::exchange(txn_, nullptr);
    return txn == nullptr ? 0 : mdb_txn_commit(txn);
  }

 private:
  static constexpr size_t kCopyBytes = 64 << 20;
  MDB_env* env_;
  MDB_dbi dbi_;
  MDB_txn* txn_ = nullptr;
  size_t bytes_ = 0;
};

int copy_space(MDB_txn* from, MDB_dbi dbi, SpaceCopy* to) {
  MDB_cursor* cursor = nullptr;
  if (int rc = mdb_cursor_open(from, dbi, &cursor); rc != 0) return rc;
  std::unique_ptr<MDB_cursor, void (*)(MDB_cursor*)> closes(cursor, mdb_cursor_close);
  MDB_val k, v;
  int rc;
  while ((rc = mdb_cursor_get(cursor, &k, &v, MDB_NEXT)) == 0) {
    if (rc = to->put(k, v); rc != 0) return rc;
  }
  return rc == MDB_NOTFOUND ? to->commit() : rc;
}

// Copies each entry, because LMDB's own copy includes the remains of old values in its pages.
int copy_all(const Environment& from, const Environment& to) {
  MDB_txn* reads = nullptr;
  if (int rc = mdb_txn_begin(from.env, nullptr, MDB_RDONLY, &reads); rc != 0) return rc;
  std::unique_ptr<MDB_txn, void (*)(MDB_txn*)> ends(reads, mdb_txn_abort);
  for (size_t space = 0; space < kKeyspaces; ++space) {
    SpaceCopy copy(to, space);
    if (int rc = copy_space(reads, from.dbi[space], &copy); rc != 0) return rc;
  }
  return mdb_env_sync(to.env, 1);
}

// Replaces the old file once the new one is complete and durable.
Status scrub_files(const LmdbOptions& options) {
  std::string mark = options.directory + kScrubMark;
  if (access(mark.c_str(), F_OK) != 0) return {};
  std::string data = options.directory + "/data.mdb", fresh = data + ".new";
  for (const char* rest : {"", "-lock"}) unlink((fresh + rest).c_str());
  int rc = 0;
  {
    Environment from, to;
    rc = open_environment(options, options.directory, 0, &from);
    if (rc == 0) rc = open_environment(options, fresh, MDB_NOSUBDIR | MDB_NOSYNC, &to);
    if (rc == 0) rc = copy_all(from, to);
  }
  unlink((fresh + "-lock").c_str());
  if (rc == 0 && rename(fresh.c_str(), data.c_str()) != 0) rc = errno;
  if (rc != 0) {
    unlink(fresh.c_str());
    if (rc == kTruncated) return failure("opening " + options.directory, rc);
    std::fprintf(stderr, "%s: removed values stay in the file until the next start: %s\n",
                 data.c_str(), mdb_strerror(rc));
    return {};
  }
  if (Status s = sync_directory(options.directory); !s.ok()) return s;
  unlink(mark.c_str());
  return {};
}

}  // namespace

namespace {
Result<std::unique_ptr<Engine>> open_read_only(const LmdbOptions& options) {
  auto e = std::make_shared<Environment>();
  e->directory = options.directory;
  if (int rc = open_environment(options, options.directory, MDB_RDONLY, e.get()); rc != 0)
    return failure("opening " + options.directory, rc);
  if (Status s = check_all(*e); !s.ok()) return s.error();
  return std::unique_ptr<Engine>(std::make_unique<LmdbEngine>(std::move(e)));
}
}  // namespace

Result<std::unique_ptr<Engine>> open_lmdb(const LmdbOptions& options) {
  // LMDB trusts its pages, so damage to their offsets and sizes can end the process.
  static const auto* const kLikelyCause =
      new std::string(std::string("data.mdb is probably damaged") + kRemedy + "\n");
  const CrashNote note(kLikelyCause->c_str());
  if (options.read_only) return open_read_only(options);
  if (Status s = make_durable_directory(options.directory); !s.ok()) return s.error();
  if (Status s = make_environment(options); !s.ok()) return s.error();
  if (Status s = scrub_files(options); !s.ok()) return s.error();
  if (Status s = sync_directory(options.directory); !s.ok()) return s.error();
  auto e = std::make_shared<Environment>();
  e->directory = options.directory;
  e->bulk = options.bulk;
  int rc = open_environment(options, options.directory, options.bulk ? MDB_NOSYNC : 0, e.get());
  // A killed process may have written data without syncing it. It is read from now on, so it must
  // be durable.
  if (rc == 0) rc = mdb_env_sync(e->env, 1);
  if (rc != 0) return failure("opening " + options.directory, rc);
  if (Status s = check_all(*e); !s.ok()) return s.error();
  return std::unique_ptr<Engine>(std::make_unique<LmdbEngine>(std::move(e), options.reserve));
}

}  // namespace kubus::store
