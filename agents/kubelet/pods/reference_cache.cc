#include "agents/kubelet/pods/reference_cache.h"

#include <algorithm>

namespace kubus::kubelet {
namespace {

ObjectKey key_of(const std::string& ns, const RefKey& key) {
  const char* group = key.resource == "runtimeclasses" ? "node.k8s.io"
                      : key.resource == "images"       ? "kubus.io"
                                                       : "";
  return {&schema::builtin_kind(group, key.resource), ns, key.name};
}

}  // namespace

void ReferenceCache::hold(const std::string& ns, const std::set<RefKey>& keys) {
  for (const RefKey& key : keys) {
    Entry& entry = entries_[{ns, key}];
    if (entry.pods++ == 0) entry.invalidated = ++ticks_;
  }
}

void ReferenceCache::release(const std::string& ns, const std::set<RefKey>& keys) {
  for (const RefKey& key : keys) {
    if (--entries_[{ns, key}].pods > 0) continue;
    known_.drop(key_of(ns, key));
    drop_if_unused(ns, key);
  }
}

void ReferenceCache::drop_if_unused(const std::string& ns, const RefKey& key) {
  auto entry = entries_.find({ns, key});
  if (entry->second.pods == 0 && entry->second.fetches == 0) entries_.erase(entry);
}

void ReferenceCache::fetch(const std::string& ns, const std::set<RefKey>& keys,
                           std::function<void(Status)> done) {
  auto fetch = std::make_shared<Fetch>(Fetch{ns, keys, std::move(done)});
  for (const RefKey& key : keys) {
    Entry& entry = entries_[{ns, key}];
    ++entry.fetches;
    if (entry.is_current() && entry.object) continue;
    if (!ports_.bus.connected() && recall(ns, key)) continue;
    ++fetch->missing;
    // Pods that start together share a read: a reply for each could overflow the bus's buffer.
    if (entry.pending && entry.pods > 0 && entry.pending->sent > entry.invalidated) {
      entry.pending->fetches.push_back(fetch);
      continue;
    }
    entry.pending = std::make_shared<Read>(Read{++ticks_, {fetch}});
    client_.get(key_of(ns, key),
                lifetime_.bind([this, ns, key, read = entry.pending](const Result<Object>& object) {
                  Lifetime::Watch watch = lifetime_.watch();
                  if (auto& pending = entries_[{ns, key}].pending; pending == read) pending.reset();
                  for (const auto& waiting : read->fetches) {
                    if (!watch.ended()) on_read(key, read->sent, object, *waiting);
                  }
                }));
  }
  finish_one(*fetch);
}

void ReferenceCache::on_read(const RefKey& key, uint64_t sent, const Result<Object>& object,
                             Fetch& fetch) {
  // An object that this node may not read counts as absent.
  bool absent = !object &&
                (object.error().code == Code::kNotFound || object.error().code == Code::kForbidden);
  Entry& entry = entries_[{fetch.ns, key}];
  if (!object && !absent) {
    if (!recall(fetch.ns, key)) fetch.result = object.error();
  } else if (sent > entry.read) {
    entry.object = object ? *object : Object();
    entry.read = sent;
    bool needed = entry.pods > 0 || fetch.ns.empty();
    object&& needed ? known_.keep(*object) : known_.drop(key_of(fetch.ns, key));
  }
  finish_one(fetch);
}

void ReferenceCache::finish_one(Fetch& fetch) {
  if (--fetch.missing > 0) return;
  fetch.done(fetch.result);
  for (const RefKey& key : fetch.keys) {
    --entries_[{fetch.ns, key}].fetches;
    drop_if_unused(fetch.ns, key);
  }
}

bool ReferenceCache::recall(const std::string& ns, const RefKey& key) {
  Entry& entry = entries_[{ns, key}];
  if (entry.read == 0 && !entry.object) entry.object = known_.find(key_of(ns, key));
  return entry.read > 0 || entry.object;
}

Lookup ReferenceCache::lookup(const std::string& ns) const {
  return [this, ns](const RefKey& key) {
    auto entry = entries_.find({ns, key});
    return entry == entries_.end() ? Object() : entry->second.object;
  };
}

bool ReferenceCache::is_current(const std::string& ns, const std::set<RefKey>& keys) const {
  return std::all_of(keys.begin(), keys.end(), [&](const RefKey& key) {
    auto entry = entries_.find({ns, key});
    return entry != entries_.end() && entry->second.is_current();
  });
}

void ReferenceCache::invalidate(const std::string& ns, const RefKey& key) {
  auto entry = entries_.find({ns, key});
  if (entry != entries_.end()) entry->second.invalidated = ++ticks_;
}

void ReferenceCache::invalidate_all() {
  for (auto& [key, entry] : entries_) entry.invalidated = ++ticks_;
}

}  // namespace kubus::kubelet
