#include "agents/machine/members/keys.h"

#include <algorithm>

#include "agents/machine/members/roster.h"
#include "agents/machine/session/waiting.h"
#include "bus/machine_subjects.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

using secrets::KeyRing;

constexpr auto kKeysPatience = std::chrono::seconds(10);
constexpr auto kRepeatKeysEvery = std::chrono::milliseconds(100);

Status write_keys(const Layout& layout, const KeyRing& keys, Disk& disk = real_disk()) {
  if (Status s = disk.write(layout.pki("secrets.keys"), keys.render(), kSecretMode); !s) return s;
  // A key must survive a power failure before anything is encrypted with it.
  return sync_directory(layout.pki("")) ? Status()
                                        : Error(Code::kInternal, "cannot sync " + layout.pki(""));
}

// The ring with a further key that can decrypt, but isn't the newest.
KeyRing with_spare(const KeyRing& keys, const secrets::Key& spare) {
  KeyRing out;
  out.add_newest(spare);
  for (auto key = keys.keys().rbegin(); key != keys.keys().rend(); ++key) out.add_newest(*key);
  return out;
}

class Distribution {
 public:
  explicit Distribution(Session& session)
      : session_(session), roster_(session.host().ports(), session.client().subjects()) {}

  Status check_all_respond() {
    if (!session_.run_until([&] { return roster_.complete(); }))
      return Error(Code::kTimeout, "interrupted");
    if (roster_.leader() == nullptr)
      return Error(Code::kUnavailable, "no key was changed, because the store has no leader");
    for (const ListedMember& member : roster_.listed()) {
      if (roster_.machine(member.name) != nullptr) continue;
      return Error(Code::kUnavailable, "no key was changed, because " + member.name +
                                           " doesn't respond; start it, or remove it with `kubus "
                                           "member remove " +
                                           member.name + "`");
    }
    return {};
  }

  Status check_all_have(const KeyRing& keys) const {
    for (const ListedMember& member : roster_.listed()) {
      const MachineStatus* status = roster_.machine(member.name);
      if (status != nullptr && status->keys == key_ids(keys)) continue;
      return Error(Code::kConflict, "no key was changed, because " + member.name +
                                        " has other keys; run `kubus secrets rotate` first");
    }
    return {};
  }

  Status replace(const KeyRing& before, const KeyRing& after) {
    Buffer message = encode(KeyFile{after.render(), key_ids(before)});
    Deadline deadline(session_, kKeysPatience);
    std::string missing;
    do {
      session_.host().ports().bus.publish(bus::machine_keys(session_.client().subjects()), message);
      if (!session_.run_for(kRepeatKeysEvery)) return Error(Code::kTimeout, "interrupted");
      missing = roster_.leader() == nullptr ? "the leader" : "";
      for (const ListedMember& member : roster_.listed()) {
        const MachineStatus* status = roster_.machine(member.name);
        if (status == nullptr || status->keys != key_ids(after)) missing = member.name;
      }
    } while (!missing.empty() && !deadline.passed());
    if (missing.empty()) return {};
    return Error(Code::kUnavailable,
                 missing + " doesn't confirm the new keys; see logs/member.log there");
  }

 private:
  Session& session_;
  Roster roster_;
};

}  // namespace

Result<KeyRing> read_keys(const Layout& layout) {
  auto text = read_file(layout.pki("secrets.keys"));
  if (!text) return text.error();
  auto keys = KeyRing::parse(*text);
  if (!keys)
    return Error(keys.error().code, layout.pki("secrets.keys") + ", " + keys.error().message);
  return keys;
}

std::vector<uint64_t> key_ids(const KeyRing& keys) {
  std::vector<uint64_t> out;
  for (const secrets::Key& key : keys.keys()) out.push_back(key.id);
  return out;
}

Status accept_keys(const Layout& layout, const KeyFile& file, Disk& disk) {
  auto present = read_keys(layout), next = KeyRing::parse(file.text);
  if (!present || !next) return present ? next.error() : present.error();
  if (next->empty()) return Error(Code::kBadRequest, "the new file has no keys");
  std::vector<uint64_t> ids = key_ids(*present);
  if (ids == key_ids(*next)) return {};
  bool keeps_all = std::ranges::all_of(ids, [&](uint64_t id) { return next->find(id) != nullptr; });
  if (keeps_all || ids == file.replaces) return write_keys(layout, *next, disk);
  KeyRing all = *present;
  for (const secrets::Key& key : next->keys()) {
    if (all.find(key.id) == nullptr) all = with_spare(all, key);
  }
  if (Status s = all.size() > ids.size() ? write_keys(layout, all, disk) : Status(); !s) return s;
  return Error(Code::kConflict,
               "this machine has a key that the sender lacks; run `kubus secrets rotate` here");
}

Status add_key(Session& session, const secrets::Key& key) {
  auto before = read_keys(session.layout());
  if (!before) return before.error();
  KeyRing after = *before;
  after.add_newest(key);
  if (!is_replicated(session.layout())) return write_keys(session.layout(), after);
  Distribution all(session);
  if (Status s = all.check_all_respond(); !s) return s;
  KeyRing prepared = with_spare(*before, key);
  Status s = all.replace(*before, prepared);
  if (s) return all.replace(prepared, after);
  // Where this fails too, an unused key stays.
  (void)all.replace(prepared, *before);
  return Error(s.error().code, "no key was changed, because " + s.error().message);
}

Result<size_t> drop_old_keys(Session& session) {
  auto before = read_keys(session.layout());
  if (!before) return before.error();
  KeyRing after = *before;
  after.drop_old();
  Status s;
  if (is_replicated(session.layout())) {
    Distribution all(session);
    s = all.check_all_respond();
    // The newest must be the one that the leader uses.
    if (s) s = all.check_all_have(*before);
    if (s) s = all.replace(*before, after);
  } else {
    s = write_keys(session.layout(), after);
  }
  return s ? Result<size_t>(before->size() - 1) : s.error();
}

}  // namespace kubus::machine
