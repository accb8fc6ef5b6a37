#include "services/common/kinds/backups/job.h"

#include <algorithm>
#include <array>
#include <boost/endian/conversion.hpp>
#include <boost/json/serialize.hpp>

#include "bus/kit/reports.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"

namespace kubus::backups {
namespace {

namespace json = boost::json;

constexpr std::array<std::string_view, 3> kActions = {"hold", "save", "restore"};

constexpr size_t kHeadBytes = 1 + sizeof(uint32_t);

std::string framed(kit::Report table, const json::value& value, Form form) {
  if (form == Form::kJson) return json::serialize(value) + "\n";
  Buffer head(kHeadBytes), body = kit::encode_report(table, value);
  boost::endian::store_little_u32(&head[1], static_cast<uint32_t>(body.size()));
  return std::string(as_text(head)).append(as_text(body));
}

json::value unframed(kit::Report table, std::string_view message) {
  if (message.starts_with('\0')) message.remove_prefix(std::min(kHeadBytes, message.size()));
  return kit::decode_report(table, as_bytes(message)).value_or(nullptr);
}

std::string excerpt(std::string_view text) {
  constexpr size_t kMaxBytes = 300;
  std::string whole = printable(text);
  if (whole.size() <= kMaxBytes) return whole;
  // The cause follows the path, which can be long.
  return repaired_utf8(whole.substr(0, kMaxBytes / 2) + "…" +
                       whole.substr(whole.size() - kMaxBytes / 2 + 3));
}

// Returns the text after the first `start`, up to `end`.
std::string_view part_of(std::string_view line, std::string_view start, std::string_view end) {
  size_t at = line.find(start);
  if (at == line.npos) return {};
  line.remove_prefix(at + start.size());
  return line.substr(0, line.find(end));
}

}  // namespace

std::string message_of(const Job& job, Form form) {
  json::object out{{"action", kActions.at(static_cast<size_t>(job.action))},
                   {"namespace", job.ns},
                   {"claims", json::array(job.claims.begin(), job.claims.end())},
                   {"volume", job.volume},
                   {"path", job.path},
                   {"own", job.own},
                   {"bytes", job.bytes},
                   {"password", job.password},
                   {"tag", job.tag},
                   {"snapshot", job.snapshot},
                   {"replace", job.replace},
                   {"limitSeconds", job.limit_seconds},
                   {"partial", job.partial},
                   {"byUser", job.by_user},
                   {"keptIn", job.kept_in}};
  return framed(kit::Report::kBackupJob, out, form);
}

std::string message_of(const Reply& reply, Form form) {
  json::object out{{"snapshot", reply.snapshot},
                   {"summary", repaired_utf8(reply.summary)},
                   {"output", repaired_utf8(reply.output)},
                   {"held", reply.held}};
  if (reply.consistency.reading != Reading::kUnknown) {
    out["reading"] = name_of(reply.consistency.reading);
    out["database"] = name_of(reply.consistency.database);
  }
  return framed(kit::Report::kBackupReply, out, form);
}

std::string take_message(std::string* input) {
  size_t size = 0;
  if (!input->starts_with('\0')) {
    size = input->find('\n') + 1;  // one more than npos is 0
  } else if (input->size() >= kHeadBytes) {
    size = kHeadBytes + boost::endian::load_little_u32(&as_bytes(*input)[1]);
  }
  if (size > input->size()) return "";
  std::string out = input->substr(0, size);
  input->erase(0, size);
  return out;
}

Result<Job> parse_job(std::string_view message) {
  json::value v = unframed(kit::Report::kBackupJob, message);
  auto action = std::ranges::find(kActions, text_in(v, "action"));
  if (action == kActions.end())
    return Error(Code::kBadRequest, "this kubelet doesn't know the requested step of a backup");
  Job out{.action = static_cast<Job::Action>(action - kActions.begin()),
          .ns = string_in(v, "namespace"),
          .claims = {},
          .volume = string_in(v, "volume"),
          .path = string_in(v, "path"),
          .own = flag_in(v, "own"),
          .bytes = number_in(v, "bytes"),
          .password = string_in(v, "password"),
          .tag = string_in(v, "tag"),
          .snapshot = string_in(v, "snapshot"),
          .replace = flag_in(v, "replace"),
          .limit_seconds = number_in(v, "limitSeconds"),
          .partial = flag_in(v, "partial"),
          .by_user = flag_in(v, "byUser"),
          .kept_in = string_in(v, "keptIn")};
  for (const json::value& claim : array_in(v, "claims")) {
    if (claim.is_string()) out.claims.emplace_back(claim.get_string());
  }
  bool valid = !out.ns.empty() && !out.claims.empty();
  if (out.action != Job::Action::kHold) {
    valid = valid && out.claims.size() == 1 && !out.volume.empty() && !out.password.empty() &&
            (out.action == Job::Action::kSave ? !out.tag.empty() : is_snapshot_id(out.snapshot));
    if (valid && !out.path.starts_with('/'))
      return Error(Code::kBadRequest, "spec.local.path of its volume isn't absolute");
  }
  if (!valid) return Error(Code::kBadRequest, "the request for a step of a backup is incomplete");
  return out;
}

Result<Reply> parse_reply(std::string_view message) {
  json::value v = unframed(kit::Report::kBackupReply, message);
  Reply out{string_in(v, "snapshot"), excerpt(text_in(v, "summary")), string_in(v, "output"),
            flag_in(v, "held")};
  out.consistency = {reading_named(text_in(v, "reading")), database_named(text_in(v, "database"))};
  if (!v.is_object() || (!out.snapshot.empty() && !is_snapshot_id(out.snapshot)))
    return Error(Code::kBadRequest, "the node's reply is malformed");
  return out;
}

bool is_snapshot_id(std::string_view text) {
  constexpr size_t kShort = 8, kLong = 64;
  return text.size() >= kShort && text.size() <= kLong && is_hex(text, text.size());
}

std::map<std::string, std::string> restic_variables(const std::string& password) {
  return {{"RESTIC_PASSWORD", password},
          {"RESTIC_PASSWORD_FILE", ""},
          {"RESTIC_PASSWORD_COMMAND", ""},
          {"RESTIC_REPOSITORY_FILE", ""},
          {"RESTIC_KEY_HINT", ""}};
}

void ResticOutput::add(std::string_view line) {
  line = trimmed(line);
  if (line.empty()) return;
  last_ = excerpt(line);
  skipped_ |= line.starts_with("ignoring error ");
  counted_errors_ |= line.starts_with("Fatal: There were ");
  if (line.starts_with("snapshot ") && line.ends_with(" saved")) {
    std::string_view id = part_of(line, " ", " ");
    if (is_snapshot_id(id)) snapshot_ = id;
  } else if (line.starts_with("processed ")) {
    processed_ = excerpt(part_of(line, " ", " in "));
  } else if (line.starts_with("Added to the repo")) {
    added_ = excerpt(trimmed(part_of(line, ": ", " (")));
  } else if (line.starts_with("error: ") && line.ends_with("no such file or directory")) {
    vanished_ = true;
  } else if (line.starts_with("error: ") || line.starts_with("ignoring error ")) {
    if (error_.empty()) error_ = last_;
  } else if (line.starts_with("Fatal: ") && fatal_.empty()) {
    fatal_ = excerpt(part_of(line, " ", "\n"));
  }
}

Status ResticOutput::result(int exit_code) const {
  constexpr int kIncomplete = 3, kSignal = 128;
  if (error_.empty() && (exit_code == 0 || (exit_code == kIncomplete && vanished_))) return {};
  if (exit_code > kSignal)
    return Error(Code::kInternal,
                 "restic was killed by signal " + std::to_string(exit_code - kSignal));
  const std::string& reason = !error_.empty() ? error_ : !fatal_.empty() ? fatal_ : last_;
  return Error(Code::kInternal,
               "restic: " + (reason.empty() ? "exit code " + std::to_string(exit_code) : reason));
}

std::string ResticOutput::summary() const {
  return added_.empty() ? processed_ : processed_ + ", " + added_ + " new";
}

}  // namespace kubus::backups
