#include "services/history/inquiry/own_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "bus/kit/request_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/releases/compose_names.h"
#include "services/history/inquiry/commit.h"
#include "services/history/inquiry/field_names.h"
#include "services/history/inquiry/people.h"

namespace kubus::inquiry {
namespace {

namespace names = compose_names;

constexpr std::string_view kRestartedAt = "kubectl.kubernetes.io/restartedAt";

// An object that Compose creates for a service.
struct ServicePart {
  std::string_view kind, prefix, noun;
  bool is_ambiguous = false;  // people choose such names too
  char before_suffix = 0;     // starts a number or a project after the service
};
constexpr std::array kServiceParts{
    ServicePart{"service", names::kAddressPrefix, "address"},
    ServicePart{"service", names::kBackendPrefix, "HTTP backend", true},
    ServicePart{"secret", names::kEnvironmentPrefix, "environment", true},
    ServicePart{"secret", names::kSentFilesPrefix, "files", true, '-'},
    ServicePart{"persistentvolumeclaim", names::kUnnamedVolumesPrefix, "unnamed volumes", true,
                '.'}};

// Fields that name a ConfigMap or Secret, with its kind.
constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kReferences{
    {{".secretKeyRef.name", "secret"},
     {".secret.secretName", "secret"},
     {".configMap.name", "configmap"}}};

constexpr std::string_view kHexDigits = "0123456789abcdef";

bool consists_of(std::string_view text, size_t size, std::string_view alphabet) {
  return text.size() == size && text.find_first_not_of(alphabet) == text.npos;
}

// Returns "" unless the name is that of a copy. Its random suffix has no vowels, so it is no word.
std::string_view original_of(std::string_view name) {
  const size_t dot = name.rfind('.');
  const bool is_copy = dot != name.npos && consists_of(name.substr(dot + 1), names::kCopySuffixSize,
                                                       "bcdfghjklmnpqrstvwxz2456789");
  return is_copy ? name.substr(0, dot) : "";
}

// Returns the service that Compose has built the image for, or "".
std::string_view built_service(std::string_view image, const Provenance& provenance) {
  const size_t slash = image.rfind('/'), colon = image.rfind(':');
  const bool is_build = provenance.by_compose &&
                        image.starts_with(fmt::format("{}/", pushed::kHost)) &&
                        colon != image.npos && colon > slash &&
                        consists_of(image.substr(colon + 1), names::kBuildTagSize, kHexDigits);
  return is_build ? image.substr(slash + 1, colon - slash - 1) : "";
}

bool is_image(std::string_view path) {
  return path.ends_with("].image");
}

std::string annotation_path(std::string_view name) {
  return fmt::format("metadata.annotations[{}]", name);
}

std::string text_of_side(const std::optional<boost::json::value>& side) {
  return side && side->is_string() ? std::string(side->get_string()) : "";
}

// Events of confidential kinds have only the metadata.
std::optional<Object> object_or_metadata_of(const kit::EventView& event) {
  if (auto object = event.object()) return object;
  const auto* metadata = event->metadata();
  if (event.kind() == nullptr || metadata == nullptr) return std::nullopt;
  return Object::from(*event.kind(), event.payload().part({metadata->data(), metadata->size()}));
}

bool is_of_compose(const kit::EventView& event) {
  const auto object = object_or_metadata_of(event);
  return object && object->label(names::kProjectLabel);
}

std::string own_value(std::string_view path, std::string_view value, const Provenance& provenance) {
  if (is_image(path)) return own_image(value, provenance);
  if (path.ends_with(fmt::format("[{}]", names::kInputsAnnotation))) return "images and files";
  for (const auto& [end, kind] : kReferences) {
    if (const std::string_view original = original_of(value);
        path.ends_with(end) && !original.empty())
      return own_name(fmt::format("{}/{}", kind, original), true);
  }
  return std::string(value);
}

// Returns the new value for two values whose own names don't show the difference.
std::string marked(std::string_view path, std::string_view was, std::string_view is,
                   const Provenance& provenance) {
  const std::string name = own_value(path, is, {.by_compose = provenance.by_compose});
  if (!is_image(path)) return name + " (another version)";
  if (!built_service(is, provenance).empty()) return name + " (another build)";
  if (!is.contains('@')) return name + " (no longer pinned to a digest)";
  return name + (was.contains('@') ? " (another digest)" : " (pinned to a digest)");
}

}  // namespace

Provenance provenance_of(const kit::EventView& event) {
  Provenance out{.by_compose = is_of_compose(event)};
  const Commit commit = commit_in(text_of(event->request_id()));
  const auto object = out.by_compose && !commit.hash.empty() ? event.object() : std::nullopt;
  if (!object || event->type() == wire::EventType::Deleted) return out;
  for (const auto& [path, value] : fields_of(*object)) {
    if (is_image(path) && value.is_string())
      out.commits.emplace(std::string(value.get_string()), commit.short_text());
  }
  return out;
}

std::string own_name(std::string_view typed_name, bool by_compose) {
  std::string_view name = typed_name;
  const std::string_view kind = take_until(&name, '/');
  if (const std::string_view original = original_of(name);
      !original.empty() && (kind == "secret" || kind == "configmap"))
    return "a copy of " + own_name(fmt::format("{}/{}", kind, original), true);
  // Its name ends with the start of its digest.
  if (kind == "pushedimage") return fmt::format("an image of {}", name.substr(0, name.rfind('-')));
  if (const size_t dash = name.rfind('-');
      kind == "image" && dash != name.npos && consists_of(name.substr(dash + 1), 10, kHexDigits)) {
    constexpr std::string_view kLocal = "kubus-local-";
    name = name.substr(0, dash);
    return fmt::format("the image {}", name.substr(name.starts_with(kLocal) ? kLocal.size() : 0));
  }
  for (const ServicePart& part : kServiceParts) {
    if (kind != part.kind || !name.starts_with(part.prefix) || (part.is_ambiguous && !by_compose))
      continue;
    std::string_view service = name.substr(part.prefix.size());
    if (part.before_suffix != 0) service = service.substr(0, service.rfind(part.before_suffix));
    return fmt::format("{}'s {}", service, part.noun);
  }
  return std::string(typed_name);
}

std::string own_name(std::string_view typed_name, std::string_view ns,
                     std::string_view current_namespace, bool by_compose) {
  std::string name = own_name(typed_name, by_compose);
  if (ns.empty() || ns == current_namespace) return name;
  return fmt::format("{} {} {}", name, name == typed_name ? "-n" : "in", printable(ns));
}

std::string own_name(const ObjectKey& key, std::string_view current_namespace, bool by_compose) {
  return own_name(typed_name(*key.kind, key.name), key.ns, current_namespace, by_compose);
}

std::string own_name(const kit::EventView& event, std::string_view current_namespace) {
  return own_name(typed_name(event), text_of(event->namespace_()), current_namespace,
                  is_of_compose(event));
}

std::string own_image(std::string_view image, const Provenance& provenance) {
  const std::string_view service = built_service(image, provenance);
  if (service.empty()) return std::string(image.substr(0, image.find('@')));
  const auto commit = provenance.commits.find(std::string(image));
  if (commit == provenance.commits.end()) return std::string(service);
  return fmt::format("{} (commit {})", service, commit->second);
}

FieldChange with_own_names(FieldChange change, const Provenance& provenance) {
  const std::string was = text_of_side(change.before), is = text_of_side(change.after);
  const std::string own_was = own_value(change.path, was, provenance);
  std::string own_is = own_value(change.path, is, provenance);
  // "web (commit 3f2a9c1)" to "web" doesn't show a difference either.
  const bool hides = own_was == own_is || (own_is != is && own_was.starts_with(own_is + " ("));
  if (!was.empty() && !is.empty() && was != is && hides)
    own_is = marked(change.path, was, is, provenance);
  if (!was.empty()) change.before = boost::json::value(own_was);
  if (!is.empty()) change.after = boost::json::value(own_is);
  return change;
}

std::string image_change_text(std::string_view before, std::string_view after,
                              const Provenance& provenance) {
  const FieldChange own = with_own_names(
      {"[].image", boost::json::value(before), boost::json::value(after)}, provenance);
  return fmt::format("{} → {}", std::string_view(own.before->get_string()),
                     std::string_view(own.after->get_string()));
}

std::string own_field_name(std::string_view path) {
  const size_t source = path.find("].valueFrom.");
  if (source != path.npos) return fmt::format("env {}", last_name_of(path.substr(0, source + 1)));
  if (path.ends_with("].secret.secretName") || path.ends_with("].configMap.name"))
    return "a mounted file";
  const std::string_view name = last_name_of(path), container = name.substr(name.find('/') + 1);
  if (name == containers::stop_annotation(container)) return "a stop or start";
  if (name == containers::restart_annotation(container) || name == kRestartedAt) return "a restart";
  return field_name(path);
}

std::string own_phrase(const FieldChange& change) {
  const std::string was = text_of_side(change.before), is = text_of_side(change.after);
  const std::string_view name = last_name_of(change.path);
  const std::string_view container = name.substr(name.find('/') + 1);
  if (change.path == annotation_path(containers::stop_annotation(container)) && was != is)
    return fmt::format("{} the container {}", is == "true" ? "stopped" : "started", container);
  if (change.path == annotation_path(containers::restart_annotation(container)) && !is.empty())
    return fmt::format("restarted the container {}", container);
  if (name == kRestartedAt && !is.empty()) return "a restart";
  if (change.path.ends_with("env[name=KUBUS_BACKEND_HOSTS].value") && !was.empty() && !is.empty())
    return fmt::format("depends_on {} → {}", was, is);
  // Compose names a new copy only for the variables and mounts whose content differs.
  const std::string_view original = original_of(is);
  if (original.empty() || original != original_of(was)) return "";
  for (const auto& [end, kind] : kReferences) {
    if (!change.path.ends_with(end)) continue;
    if (change.path.contains("].valueFrom.")) return own_field_name(change.path) + " has changed";
    return fmt::format("a file in {} has changed",
                       own_name(fmt::format("{}/{}", kind, original), true));
  }
  return "";
}

void drop_companions(std::vector<FieldChange>* changes) {
  std::vector<std::string> companions{"kubectl.kubernetes.io/last-applied-configuration",
                                      names::kVersionAnnotation};
  for (const FieldChange& change : *changes) {
    const std::string_view name = last_name_of(change.path);
    const std::string_view container = name.substr(name.find('/') + 1);
    const bool is_stop = name == containers::stop_annotation(container);
    if (is_stop) companions.push_back(containers::restart_annotation(container));
    if (is_stop || name == containers::restart_annotation(container))
      companions.insert(companions.end(),
                        {containers::kStopSeconds, containers::kKeepContainerFiles});
  }
  for (const std::string& annotation : companions) {
    const std::string path = annotation_path(annotation);
    if (changes->size() > 1)
      std::erase_if(*changes, [&](const FieldChange& change) { return change.path == path; });
  }
}

bool is_internal(const kit::EventView& event) {
  const std::string_view resource = event.builtin_resource();
  if (resource == "endpointslices" || resource == "endpoints")
    return author_of(event) == Author::kSystem;
  if (resource != "pods" && resource != "secrets" && resource != "configmaps") return false;
  // A label doesn't hide what somebody does to such an object by hand.
  const std::string_view group = kit::group_of(text_of(event->request_id()));
  const bool by_kubus = author_of(event) == Author::kSystem ||
                        group.contains(kit::kNoUndoGroupPrefix) ||
                        group.contains(kit::kSlowGroupPrefix);
  const auto object = by_kubus ? object_or_metadata_of(event) : std::nullopt;
  if (!object) return false;
  if (resource == "pods") {
    return object->label(names::kServiceLabel) == names::kDescriberLabel ||
           strings_of(event->changed()) == std::vector{annotation_path(containers::kCarryLayers)};
  }
  const bool is_record = object->name().starts_with(names::kImagesRecordPrefix) ||
                         object->name().starts_with(names::kOriginRecordPrefix);
  return (is_record && object->label(names::kProjectLabel)) ||
         object->annotation(names::kOriginalAnnotation);
}

}  // namespace kubus::inquiry
