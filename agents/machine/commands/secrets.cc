#include <cstdio>

#include "agents/machine/backups/saved_keys.h"
#include "agents/machine/interface/commands.h"
#include "agents/machine/join/plane_token.h"
#include "agents/machine/members/keys.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/secrets/keyring.h"

namespace kubus::machine::commands {
namespace verb_secrets {
namespace {

constexpr int64_t kNanos = 1'000'000'000;

struct Progress {
  uint64_t changed = 0, left = 0;
  bool done = false;
};

// Makes the store read its keys again, and returns the progress of re-encryption.
Result<Progress> rekey(Session& session) {
  auto answer = session.call(
      kit::request_for(wire::Verb::Rekey, {&schema::builtin_kind("", "secrets"), "", ""}));
  if (!answer) return answer.error();
  const wire::Outcome& outcome = answer->outcome();
  bool more = outcome.continue_token() && outcome.continue_token()->size() > 0;
  return Progress{outcome.count(), outcome.remaining().value_or(0), !more};
}

Status wait_until_done(Session& session) {
  for (uint64_t shown = UINT64_MAX;;) {
    auto progress = rekey(session);
    if (!progress) return progress.error();
    if (progress->done) {
      std::printf("all Secrets are encrypted with the new key; %llu versions were re-encrypted\n",
                  static_cast<unsigned long long>(progress->changed));
      return {};
    }
    if (progress->left != shown) {
      std::printf("%llu versions re-encrypted, %llu revisions left to check\n",
                  static_cast<unsigned long long>(progress->changed),
                  static_cast<unsigned long long>(progress->left));
    }
    shown = progress->left;
    if (!session.run_for(std::chrono::milliseconds(100)))
      return Error(Code::kTimeout, "interrupted; the store continues");
  }
}

Status drop_old(Session& session) {
  auto progress = rekey(session);
  if (!progress) return progress.error();
  if (!progress->done)
    return Error(Code::kConflict, "the store is still re-encrypting Secrets with the newest key");
  if (Status s = delete_plane_tokens(session); !s) return s;
  auto old = drop_old_keys(session);
  if (!old) return old.error();
  std::printf("%zu old %s deleted from %s; older backups still need them\n", *old,
              *old == 1 ? "key was" : "keys were", session.layout().pki("secrets.keys").c_str());
  return {};
}

Status rotate(Session& session, bool drop) {
  bus::Ports ports = session.host().ports();
  secrets::Key key =
      secrets::make_key(ports.random, codec::format_time(ports.clock.wall_ns() / kNanos));
  std::string id = secrets::id_text(key.id);
  if (Status s = delete_plane_tokens(session); !s) return s;
  if (Status s = add_key(session, key); !s) return s;
  std::printf("added key %s to %s\n", id.c_str(), session.layout().pki("secrets.keys").c_str());
  std::printf("later backups need it: %s\n", kHowToSaveKeys);
  if (Status s = wait_until_done(session); !s) return s;
  if (drop) return drop_old(session);
  std::printf("`kubus secrets drop-old` deletes the old keys\n");
  return {};
}

Status keys_of(Session& session) {
  auto keys = read_keys(session.layout());
  if (!keys) return keys.error();
  auto progress = rekey(session);
  if (!progress) return progress.error();
  for (const secrets::Key& key : keys->keys()) {
    bool newest = key.id == keys->newest().id;
    std::printf("%s  %-20s  %s\n", secrets::id_text(key.id).c_str(), key.made.c_str(),
                newest           ? "encrypts new versions"
                : progress->done ? "unused"
                                 : "in use");
  }
  return {};
}

Status run(const Command& call) {
  std::string word = call.words.empty() ? "keys" : call.words[0];
  if (call.words.size() > 1 || (word != "keys" && word != "rotate" && word != "drop-old"))
    return Error(Code::kBadRequest, "usage: kubus secrets keys, rotate or drop-old");
  auto session = open_session(call);
  if (!session) return session.error();
  if (word == "keys") return keys_of(**session);
  if (word == "drop-old") return drop_old(**session);
  return rotate(**session, call.options.flag("drop-old"));
}

}  // namespace
}  // namespace verb_secrets

Status run_secrets(const Command& call) {
  return verb_secrets::run(call);
}

}  // namespace kubus::machine::commands
