#include "cli/objects/applying.h"

#include <boost/json/serialize.hpp>
#include <cstdio>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/printable.h"
#include "services/history/undo/exports.h"

namespace kubus::cli {
namespace {

wire::RequestT apply_request(const Manifest& manifest, const ApplyOptions& options) {
  wire::RequestT request = kit::request_for(wire::Verb::Apply, manifest.key);
  request.dry_run = options.dry_run;
  wire::OperationT& op = *request.operations.front();
  std::string text = boost::json::serialize(manifest.value);
  op.patch.assign(text.begin(), text.end());
  op.field_manager = options.field_manager;
  if (manifest.key.kind->custom) op.api_version = manifest.key.kind->api_version();
  op.force = options.force;
  op.field_validation = wire::FieldValidation::Strict;
  return request;
}

}  // namespace

Result<const char*> apply_manifest(Session& session, const Manifest& manifest,
                                   const ApplyOptions& options) {
  auto before = session.get(manifest.key);
  if (!before && before.error().code != Code::kNotFound) return before.error();
  Manifest sent = manifest;
  std::string warning;
  auto restores = inquiry::prepare_export(session, sent.key, &sent.value, &warning);
  if (!restores) return restores.error();
  wire::RequestT request = apply_request(sent, options);
  request.operations.front()->force |= *restores;
  auto answer = call_in_command(session, std::move(request));
  if (!answer) return answer.error();
  if (!warning.empty()) std::fprintf(stderr, "Warning: %s\n", printable(warning).c_str());
  const wire::Outcome& outcome = answer->outcome();
  if (outcome.created()) return "created";
  return before && before->revision().value() == outcome.revision() ? "unchanged" : "configured";
}

}  // namespace kubus::cli
