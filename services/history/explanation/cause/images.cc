#include "services/history/explanation/cause/images.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "schemas/lib/base/json_reading.h"
#include "services/common/kinds/images/uses.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/record/changes.h"

namespace kubus::explanation {
namespace {

// Returns the Image of that name, which may lack its registry. Few users may list Images, so a
// missing right isn't recorded.
Object imported_image(Reader& reader, const std::string& name) {
  Reader optional(reader, reader.options());
  for (const Object& one : optional.list(schema::builtin_kind("kubus.io", "images"), "", "", 0)) {
    std::string full = string_in(section_of(one, "spec"), "image");
    if (full == name || full.ends_with("/" + name)) return one;
  }
  return {};
}

Object pushed_image(Reader& reader, const pushed::Reference& named, Revision at = {}) {
  return pushed::find(reader.list(pushed::kind(), named.ns, "", 0, at), named);
}

// Returns the latest push of the image with this "NAME@DIGEST".
std::optional<Change> push_of(Reader& reader, const pushed::Reference& exact) {
  for (Change& change : changes_of(reader, {&pushed::kind(), exact.ns,
                                            pushed::object_name(exact.repository, exact.digest)})) {
    if (change.by_cluster || change.type == Change::Type::kDeleted) continue;
    change.fields.clear();
    return change;
  }
  return std::nullopt;
}

std::string field_of_container(const boost::json::object& holder, const char* list,
                               std::string_view container, const char* field) {
  for (const boost::json::value& one : array_in(holder, list)) {
    if (text_in(one, "name") == container) return string_in(one, field);
  }
  return "";
}

}  // namespace

bool has_imported_image(Reader& reader, const Object& pod) {
  boost::json::object spec = section_of(pod, "spec");
  return std::ranges::any_of(array_in(spec, "containers"), [&](const auto& container) {
    std::string name = string_in(container, "image");
    return name.starts_with("kubus.local/") || pushed::has_host(name) ||
           imported_image(reader, name);
  });
}

std::optional<NewContent> new_content_of(Reader& reader, const diagnosis::Finding& finding,
                                         const Witness& witness) {
  auto image_of = [&](const Object& pod) {
    return field_of_container(section_of(pod, "spec"), "containers", finding.container, "image");
  };
  auto id_of = [&](const Object& pod) {
    return field_of_container(section_of(pod, "status"), "containerStatuses", finding.container,
                              "imageID");
  };
  std::string name = image_of(witness.pod);
  if (name.empty() || image_of(finding.pod) != name) return std::nullopt;
  if (Object image = imported_image(reader, name)) {
    std::vector<Change> imports =
        touching(changes_after(reader, {image.key()}, witness.started), {"spec.digest"});
    std::erase_if(imports, [&](const Change& one) {
      return one.fields.empty() || one.time_ns / kSecond > finding.start;
    });
    if (imports.empty() || witness.failed != 0) return std::nullopt;
    const auto& before = imports.back().fields[0].before;
    if (!before || before == imports.front().fields[0].after) return std::nullopt;
    return NewContent{name, bare_text(*before), imports.front()};
  }
  // Only "NAME@DIGEST" is the same on all nodes.
  std::string before = id_of(witness.pod), now = id_of(finding.pod);
  size_t was = before.find('@'), is = now.find('@');
  bool comparable = was != before.npos && is != now.npos;
  if (comparable ? before.substr(was) == now.substr(is) : before == now) return std::nullopt;
  if (auto exact = pushed::parse_reference(now); exact && comparable)
    return NewContent{name, before, push_of(reader, *exact)};
  // Somebody may have imported the other content, so the right to see that is needed now.
  size_t refusals = reader.refusals();
  reader.list(schema::builtin_kind("kubus.io", "images"), "", "", 0);
  if (!comparable || reader.refusals() > refusals) return std::nullopt;
  return NewContent{name, before};
}

std::optional<PushedFault> pushed_fault_of(Reader& reader, const diagnosis::Finding& finding,
                                           uint64_t earlier) {
  bool undelivered = finding.report.has(diagnosis::Topic::kImageNotDelivered);
  if (!finding.pod || (!undelivered && !finding.report.has(diagnosis::Topic::kImageNotPushed)))
    return std::nullopt;
  std::vector<pushed::Reference> named = pushed::references_in(finding.message);
  if (named.empty()) return std::nullopt;
  size_t refusals = reader.refusals();
  Object image = pushed_image(reader, named[0]);
  if (reader.refusals() > refusals) return std::nullopt;
  if (!image) {
    PushedFault out{
        fmt::format("The namespace {} has no such pushed image.", named[0].ns),
        fmt::format("push the image, or name one of `kubus image list -n {}`", named[0].ns)};
    if (Object then = pushed_image(reader, named[0], Revision(earlier))) out.removed = then.key();
    return out;
  }
  if (!undelivered)
    return PushedFault{"The image exists now.", "wait for the next pull, or delete the Pod"};
  std::vector<std::string> nodes;
  for (const pushed::Holder& holder : pushed::Image::of(image).holders)
    nodes.push_back("node/" + holder.node);
  if (nodes.empty()) {
    return PushedFault{"The image was pushed, but no node has its files any more.",
                       "push it again, or run `kubus restore BACKUP --volumes`", true};
  }
  return PushedFault{
      fmt::format("The image is only on {}, and the Pod's node can't fetch it from there.",
                  fmt::join(nodes, " and ")),
      fmt::format("bring {} back, or push the image again", fmt::join(nodes, " or ")), true};
}

}  // namespace kubus::explanation
