#include "services/common/kinds/backups/user_order.h"

#include <algorithm>
#include <array>
#include <climits>
#include <utility>

#include "schemas/lib/base/bytes.h"
#include "schemas/lib/base/strings.h"

namespace kubus::backups {
namespace {

constexpr std::array<std::string_view, 7> kUserActions = {"save",  "list",    "files",  "all-files",
                                                          "fetch", "restore", "replace"};

bool is_file_name(std::string_view name) {
  return !name.empty() && name.size() <= NAME_MAX && name != "." && name != ".." &&
         std::ranges::none_of(name, [](char c) { return c == '/' || c == '\0'; });
}

}  // namespace

Result<ClaimName> parse_claim_name(std::string_view text, const std::string& ns) {
  ClaimName out{ns};
  if (text.find('/') != std::string_view::npos) out.ns = take_until(&text, '/');
  out.name = text;
  if (is_file_name(out.ns) && is_file_name(out.name)) return out;
  return Error(Code::kBadRequest, "--from takes CLAIM or NAMESPACE/CLAIM");
}

std::vector<std::string> UserOrder::words() const {
  return {std::string(kUserActions.at(static_cast<size_t>(action))), backup,
          restores() ? source.ns + "/" + source.name : path};
}

Result<UserOrder> UserOrder::parse(const std::string& claim,
                                   const std::vector<std::string>& words) {
  auto action = std::ranges::find(kUserActions, words.size() == 3 ? words[0] : "");
  if (action == kUserActions.end())
    return Error(Code::kBadRequest, "this release doesn't know the order about backups");
  UserOrder out{static_cast<Action>(action - kUserActions.begin()), claim, words[1], words[2]};
  const bool reads_files = out.action != Action::kSave && out.action != Action::kList;
  for (const std::string& name : {out.claim, out.backup}) {
    if ((reads_files || !name.empty()) && !is_file_name(name))
      return Error(Code::kBadRequest, "the name of the claim or of the backup is invalid");
  }
  if (out.restores()) {
    auto source = parse_claim_name(std::exchange(out.path, {}), "");
    if (!source) return source.error();
    out.source = *std::move(source);
  }
  if (out.path.size() > PATH_MAX ||
      (!out.path.empty() && !std::ranges::all_of(split_text(out.path, '/'), is_file_name)))
    return Error(Code::kBadRequest, "the path must lie within the claim, as in uploads/logo.png");
  return out;
}

std::string message_of(const wire::BackupAnswerT& answer) {
  flatbuffers::FlatBufferBuilder builder;
  builder.FinishSizePrefixed(wire::BackupAnswer::Pack(builder, &answer));
  return std::string(1, '\0').append(as_text({builder.GetBufferPointer(), builder.GetSize()}));
}

Result<wire::BackupAnswerT> parse_answer(std::string_view message) {
  const Error malformed(Code::kInternal, "the machine's answer is malformed");
  if (!message.starts_with('\0')) return malformed;
  const Buffer aligned(message.begin() + 1, message.end());
  flatbuffers::Verifier verifier(aligned.data(), aligned.size());
  if (!verifier.VerifySizePrefixedBuffer<wire::BackupAnswer>(nullptr)) return malformed;
  wire::BackupAnswerT out;
  flatbuffers::GetSizePrefixedRoot<wire::BackupAnswer>(aligned.data())->UnPackTo(&out);
  return out;
}

}  // namespace kubus::backups
