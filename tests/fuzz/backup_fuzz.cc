// What backups read from nodes and destinations. What passes the gate must pass it again unchanged,
// and not depend on how it is split. Jobs, replies, manifests, revocations and bundles of PEM must
// survive being written again. The text also serves as a path at a destination.
#include <string>

#include "agents/machine/backups/manifest.h"
#include "agents/machine/backups/names.h"
#include "agents/machine/backups/request_gate.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/kinds/backups/job.h"
#include "services/common/kinds/backups/user_order.h"
#include "services/common/kinds/credentials/ended.h"
#include "services/common/kinds/credentials/revocations.h"
#include "tests/fuzz/input.h"

namespace {

using namespace kubus;

std::string through_gate(std::string_view bytes, size_t piece) {
  machine::RequestGate gate(true);
  std::string out;
  for (fuzz::Input in(bytes); !in.empty() && gate.pass(in.take(piece), &out);) {
  }
  return out;
}

void check_saved_keys(std::string_view text) {
  if (auto revoked = revocations::List::parse(text)) {
    auto again = revocations::List::parse(revoked->text());
    KUBUS_CHECK(again && again->text() == revoked->text());
  }
  for (const std::string& block : pki::blocks_of(text))
    KUBUS_CHECK(pki::first_block_of(block) == block);
}

void check_path(const std::string& path) {
  auto [root, name] = machine::split_path(path);
  KUBUS_CHECK(root + name == path && name.find('/') == name.npos);
  if (machine::is_repository_path(path))
    KUBUS_CHECK(root.find('/') + 1 == root.size() && root != "../" && name != "..");
}

}  // namespace

int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view text = fuzz::Input(data, size).rest();
  std::string passed = through_gate(text, size);
  KUBUS_CHECK(passed == through_gate(text, 5) && passed == through_gate(passed, 1));
  for (backups::Form form : {backups::Form::kTable, backups::Form::kJson}) {
    if (auto job = backups::parse_job(text))
      KUBUS_CHECK(backups::parse_job(message_of(*job, form)).ok());
    if (auto reply = backups::parse_reply(text))
      KUBUS_CHECK(backups::parse_reply(message_of(*reply, form)).ok());
  }
  std::string rest(text), first = backups::take_message(&rest);
  KUBUS_CHECK(first + rest == text);
  if (auto manifest = machine::parse_manifest(text))
    KUBUS_CHECK(machine::parse_manifest(text_of_manifest(*manifest)).ok());
  if (auto ended = credentials::EndedList::parse(text))
    KUBUS_CHECK(credentials::EndedList::parse(ended->text()).ok());
  if (auto answer = backups::parse_answer(text))
    KUBUS_CHECK(backups::parse_answer(backups::message_of(*answer)).ok());
  if (auto order = backups::UserOrder::parse("data", split(std::string(text), '\n')))
    KUBUS_CHECK(("/" + order->path + "/").find("/../") == std::string::npos);
  check_saved_keys(text);
  check_path(std::string(text));
  backups::ResticOutput output;
  for (fuzz::Input lines(text); !lines.empty();) output.add(lines.line());
  KUBUS_CHECK(valid_utf8(output.summary() + output.result(1).error().message));
  return 0;
}
