#include "agents/kubelet/offline/last_known.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "bus/kit/background.h"
#include "services/common/host/node/kept_file.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/seal.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::milliseconds kFlushDelay{100}, kSyncDelay{1000};
constexpr uintmax_t kLargest = 16 << 20;

constexpr secrets::Place kKeptByNode{.cluster = "node"};

// Earlier releases kept the directory of every namespace.
void remove_empty_namespaces(const std::string& dir) {
  std::error_code code, not_empty;
  fs::recursive_directory_iterator at(dir, code), end;
  for (; !code && at != end; at.increment(code)) {
    if (at.depth() == 0) continue;
    at.disable_recursion_pending();
    if (at->is_directory(not_empty)) fs::remove(at->path(), not_empty);
  }
}

}  // namespace

LastKnown::LastKnown(bus::Ports ports, std::string dir, std::string key_file)
    : ports_(ports),
      dir_(std::move(dir)),
      key_file_(key_file.empty() ? dir_ + ".key" : std::move(key_file)) {
  if (dir_.empty()) return;
  remove_empty_namespaces(dir_);
  auto keys = secrets::KeyRing::parse(agents::read_kept_file(key_file_, kLargest).value_or(""));
  if (keys) keys_ = *std::move(keys);
  for (const Object& secret : all(schema::builtin_kind("", "secrets"))) {
    auto stored = agents::read_kept_file(path_of(secret.key()), kLargest);
    if (stored && !secrets::header_of(as_bytes(*stored))) keep(secret);
  }
}

Status LastKnown::write_secret(const std::string& path, std::string_view text) {
  if (keys_.empty()) {
    secrets::KeyRing keys;
    keys.add_newest(secrets::make_key(ports_.random, ""));
    if (Status s = agents::write_kept_file(key_file_, keys.render()); !s) return s;
    keys_ = std::move(keys);
    sync_soon(key_file_);
  }
  Buffer encrypted =
      secrets::seal(&keys_.newest(), kKeptByNode, as_bytes(text), secrets::fresh_of(ports_.random));
  sync_soon(path);
  return agents::write_kept_file(path, as_text(encrypted));
}

void LastKnown::sync_soon(const std::string& path) {
  unsynced_.insert(path);
  unsynced_.insert(fs::path(path).parent_path());
  if (!sync_timer_) sync_timer_ = ports_.clock.after(kSyncDelay, [this] { sync(); });
}

void LastKnown::sync() {
  sync_timer_.reset();
  kit::run_in_background(ports_, "last known", [paths = std::exchange(unsynced_, {})] {
    for (const std::string& path : paths) (void)sync_file(path);  // it may have been removed
    return Status();
  });
}

std::optional<std::string> LastKnown::read_secret(const std::string& path) const {
  auto stored = agents::read_kept_file(path, kLargest);
  if (!stored) return std::nullopt;
  auto body = secrets::open(keys_, kKeptByNode, as_bytes(*stored));
  return body ? std::optional(std::string(as_text(*body))) : std::nullopt;
}

Object LastKnown::read(const schema::KindInfo& kind, const std::string& path) const {
  auto text = kind.confidential ? read_secret(path) : agents::read_kept_file(path, kLargest);
  if (!text) return {};
  auto found = Object::from(kind, Payload(Buffer(text->begin(), text->end())));
  return found ? *found : Object();
}

LastKnown::~LastKnown() {
  flush();
}

std::string LastKnown::path_of(const ObjectKey& key) const {
  return dir_ + "/" + std::string(key.kind->resource) + "/" + key.ns + "/" + key.name;
}

void LastKnown::keep(const Object& object) {
  if (dir_.empty()) return;
  pending_[object.key()] = object;
  write_soon();
}

void LastKnown::drop(const ObjectKey& key) {
  if (dir_.empty()) return;
  pending_[key] = Object();
  write_soon();
}

void LastKnown::write_soon() {
  if (!timer_) timer_ = ports_.clock.after(kFlushDelay, [this] { flush(); });
}

void LastKnown::flush() {
  if (dir_.empty()) return;
  timer_.reset();
  std::error_code code;
  fs::create_directories(dir_, code);
  fs::permissions(dir_, fs::perms::owner_all, code);
  Status trouble;
  for (const auto& [key, object] : pending_) {
    sync_soon(path_of(key));
    if (!object) {
      fs::path file = path_of(key);
      fs::remove(file, code);
      fs::remove(file.parent_path(), code);  // only if it is empty
      continue;
    }
    Status s = key.kind->confidential
                   ? write_secret(path_of(key), as_text(object.bytes()))
                   : agents::write_kept_file(path_of(key), as_text(object.bytes()));
    if (!s) trouble = s;
  }
  pending_.clear();
  if (!trouble && !warned_)
    ports_.log.error("can't save the last known objects: " + trouble.error().message);
  warned_ = !trouble;
}

Object LastKnown::find(const ObjectKey& key) const {
  if (dir_.empty()) return {};
  auto pending = pending_.find(key);
  return pending != pending_.end() ? pending->second : read(*key.kind, path_of(key));
}

std::vector<Object> LastKnown::all(const schema::KindInfo& kind) const {
  std::vector<Object> out;
  if (dir_.empty()) return out;
  std::error_code code;
  fs::recursive_directory_iterator at(dir_ + "/" + std::string(kind.resource), code), end;
  std::vector<fs::path> files;
  for (; !code && at != end; at.increment(code)) {
    if (at->is_regular_file(code)) files.push_back(at->path());
  }
  std::sort(files.begin(), files.end());  // directories have no order
  for (const fs::path& file : files) {
    if (Object found = read(kind, file)) out.push_back(std::move(found));
  }
  return out;
}

void LastKnown::keep_only(const schema::KindInfo& kind, const std::set<ObjectKey>& keys) {
  for (const Object& known : all(kind)) {
    if (!keys.count(known.key())) drop(known.key());
  }
}

}  // namespace kubus::kubelet
