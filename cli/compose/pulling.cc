#include "cli/compose/pulling.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "bus/kit/requests.h"
#include "cli/compose/building.h"
#include "cli/compose/describing.h"
#include "cli/compose/selecting.h"
#include "cli/compose/values.h"
#include "cli/images/registry_client.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/images/uses.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

// A service's entry in the record.
struct RecordedImage {
  std::string image;
  std::string digest;     // "": it doesn't come from a registry
  std::string imported;   // the digest of the import that `config` describes
  int64_t pulled_ns = 0;  // 0: the node may have had it already
  json::value config;     // null: unknown

  static RecordedImage parse(std::string_view text) {
    json::error_code code;
    const json::value v = json::parse(text, code);
    return {string_in(v, "image"), string_in(v, "digest"), string_in(v, "imported"),
            kubus::number_in(v, "pulledAt"), value_in(v, "config")};
  }
  std::string text() const {
    return json::serialize(json::object{{"image", image},
                                        {"digest", digest},
                                        {"imported", imported},
                                        {"pulledAt", pulled_ns},
                                        {"config", config}});
  }
};

std::string digest_in(std::string_view name) {
  size_t at = name.find('@');
  return std::string(at == std::string_view::npos ? "" : name.substr(at + 1));
}

// Returns the digest of `image` that the container runs; "": it runs none.
std::string running_digest(const std::vector<Object>& pods, const std::string& container,
                           const std::string& image) {
  for (const Object& pod : pods) {
    const json::value status = container_status(fields_in(pod), container);
    if (!pod.annotation(containers::kAttended) && text_in(status, "image") == image)
      return digest_in(text_in(status, "imageID"));
  }
  return "";
}

// The image of one service.
struct WantedImage {
  const Workload* workload;
  std::string service, image, policy;
  std::string pinned;  // the digest that its workload names for `image`
};

class ImageFinder {
 public:
  ImageFinder(const Invocation& call, Session& session, const Place& place,
              const PullOptions& options, Project& project)
      : call_(call), session_(session), place_(place), options_(options), project_(project) {}

  Status run(const Translation& draft, const Deadline& deadline) {
    auto pods = pods_of(session_, place_, {});
    if (!pods) return pods.error();
    pods_ = *std::move(pods);
    read_record();
    const std::vector<WantedImage> all = wanted_images(draft);
    for (const WantedImage& wanted : all) look_up(wanted);
    Status asked = ask_nodes(all, deadline);
    if (session_.interrupted()) return Error(Code::kTimeout, "interrupted");
    const json::object before = record_;
    for (const WantedImage& wanted : all) choose(wanted);
    Status saved = record_ == before || is_read_only() ? Status() : write_record();
    // Without the record, the next `up` only asks again.
    return !saved && only_pulls() ? saved : asked;
  }

 private:
  bool is_read_only() const { return options_.purpose == PullOptions::Purpose::kReadOnly; }
  bool only_pulls() const { return options_.purpose == PullOptions::Purpose::kPull; }
  bool needs_config(const WantedImage& wanted) const {
    return format_of(project_, wanted.service) >= Format::kLikeDocker ||
           wanted.service == project_.facts.one_off;
  }

  void read_record() {
    auto record = session_.get(record_of_images(place_));
    if (record) record_ = kubus::object_in(fields_in(*record), "data");
    for (const auto& entry : record_) {
      RecordedImage one = RecordedImage::parse(text_in(record_, entry.key()));
      if (RecordedImage& latest = known_[one.image]; one.pulled_ns >= latest.pulled_ns)
        latest = one;
    }
  }

  Status write_record() {
    json::object manifest{{"apiVersion", "v1"}, {"kind", "ConfigMap"}, {"data", record_}};
    manifest["metadata"] = {{"name", record_of_images(place_).name},
                            {"labels", json::object{{kProjectLabel, place_.project}}}};
    auto sent = call_without_undo(session_, apply_request(place_, manifest));
    return sent ? Status() : sent.error();
  }

  std::vector<WantedImage> wanted_images(const Translation& draft) const {
    std::vector<WantedImage> out;
    for (const auto& [name, node] : project_.services().members) {
      const std::string service = service_name(name);
      const Workload* workload = find_workload(draft, service);
      if (workload == nullptr) continue;
      WantedImage one{workload, service,
                      string_in(container_named(workload->object, service), "image"),
                      std::string(node.text_of("pull_policy"))};
      const bool is_local = one.policy == "never" || one.policy == "build" ||
                            std::ranges::count(draft.builds, one.image, &Build::image) > 0;
      if (only_pulls() && is_local) continue;
      if (!options_.policy.empty() && !is_local) one.policy = options_.policy;
      std::string runs =
          string_in(container_named(running_workload(project_, service), service), "image");
      if (runs.starts_with(one.image + "@")) one.pinned = digest_in(runs);
      out.push_back(std::move(one));
    }
    return out;
  }

  // The cluster's registry answers sooner than a node.
  bool read_pushed(const std::string& image, RecordedImage* known) {
    auto name = pushed::parse_reference(image);
    if (!name) return false;
    if (pushed::has_form_of_build(name->tag) && known->config.is_object()) return true;
    auto registry = RegistryClient::connect(call_, session_);
    auto document = registry ? registry->config_of(*name) : registry.error();
    if (!document) return false;
    json::object& config = known->config.emplace_object();
    for (const char* field : containers::kDescribedFields)
      config[field] = value_in(value_in(*document, "config"), field);
    return true;
  }

  // Completes known_, or adds a question for a node.
  void look_up(const WantedImage& wanted) {
    RecordedImage& known = known_[wanted.image];
    auto found = imported_digest(session_, wanted.image);
    if (found && *found != known.imported) known = {.imported = *found};
    if (known.image.empty() && known.imported.empty()) known.digest = wanted.pinned;
    known.image = wanted.image;
    auto interval = pull_interval(wanted.policy);
    const bool renews = interval && known.imported.empty() && !pushed::has_host(wanted.image) &&
                        std::abs(session_.now_ns() - known.pulled_ns) >= interval->count();
    // An editor can't see whether an image was imported again.
    const bool is_current =
        known.config.is_object() && (!known.digest.empty() || !known.imported.empty());
    if (!renews && (is_current || !needs_config(wanted) || read_pushed(wanted.image, &known)))
      return;
    if (is_read_only() || (questions_.contains(wanted.image) && !renews)) return;
    ImageQuestion question{wanted.workload, wanted.service, wanted.image, "Always"};
    if (!renews) {
      question.image = with_digest(known);
      question.pull_policy = wanted.policy == "never" ? "Never" : "IfNotPresent";
    }
    questions_.insert_or_assign(wanted.image, std::move(question));
  }

  static std::string with_digest(const RecordedImage& known) {
    if (known.digest.empty() || !digest_in(known.image).empty()) return known.image;
    return known.image + "@" + known.digest;
  }

  void accept(const ImageQuestion& question, const json::object& answer, RecordedImage* known) {
    // A registry can give one image several digests. That must restart nothing.
    const json::array& digests = array_in(answer, "digests");
    if (known->digest.empty())
      known->digest = running_digest(pods_, question.container, known->image);
    const bool is_same = std::ranges::count(digests, json::value(known->digest)) > 0;
    if (!is_same) known->digest = line_at(answer, "/digests/0");
    known->config = value_in(answer, "config");
    if (question.pull_policy != "Always" || digests.empty()) return;
    known->pulled_ns = session_.now_ns();
    if (only_pulls())
      fmt::print("{}\n",
                 is_same ? known->image + " is up to date" : "pulled " + with_digest(*known));
  }

  Status ask_nodes(const std::vector<WantedImage>& all, const Deadline& deadline) {
    std::vector<ImageQuestion> questions;
    questions.reserve(questions_.size());
    for (const auto& [image, question] : questions_) questions.push_back(question);
    auto answers = describe_images(session_, place_, questions, deadline);
    auto next = answers.begin();
    Status out;
    for (const auto& [image, question] : questions_) {
      const Result<json::object>& answer = *next++;
      if (answer) {
        accept(question, *answer, &known_[image]);
        continue;
      }
      const std::string why = fmt::format("can't pull {}: {}", image, answer.error().message);
      project_.facts.has_unpulled_image |=
          answer.error().code != Code::kUnavailable && question.pull_policy != "Always";
      // As in Docker, a mistyped tag doesn't stop a service that runs.
      auto would_stop = [&, &name = image](const WantedImage& wanted) {
        return wanted.image == name && needs_config(wanted) &&
               !running_workload(project_, wanted.service).empty();
      };
      const bool is_fatal =
          options_.policy == "always" ||
          (answer.error().code == Code::kNotFound && std::ranges::any_of(all, would_stop));
      if (is_fatal && !options_.ignores_failures && out) {
        out = Error(Code::kUnavailable, why + "; no service was changed");
      } else {
        fmt::print(stderr, "Warning: {}\n", why);
      }
    }
    return out;
  }

  // A service of an earlier format keeps its tag until a pull has moved that.
  bool should_pin(const WantedImage& wanted, const RecordedImage& known) const {
    if (!wanted.pinned.empty()) return true;
    if (format_of(project_, wanted.service) >= Format::kLikeDocker)
      return text_in(container_named(wanted.workload->object, wanted.service), "imagePullPolicy") !=
             "Never";
    return known.pulled_ns != 0 &&
           known.digest != running_digest(pods_, wanted.service, wanted.image);
  }

  void choose(const WantedImage& wanted) {
    const RecordedImage& known = known_[wanted.image];
    ServiceImage& out = project_.facts.images[wanted.service];
    out.name = should_pin(wanted, known) ? with_digest(known) : wanted.image;
    out.architecture = string_in(value_in(pod_spec_of(wanted.workload->object), "nodeSelector"),
                                 "kubernetes.io/arch");
    if (known.config.is_object() || known.pulled_ns != 0) record_[wanted.service] = known.text();
    // The service's last image is the best guess for an unknown one.
    if (json::value config = RecordedImage::parse(text_in(record_, wanted.service)).config;
        config.is_object()) {
      out.config = config.get_object();
    } else if (needs_config(wanted) && !only_pulls()) {
      fmt::print(stderr, "the VOLUME and HEALTHCHECK of {} count once `up` has read that image\n",
                 wanted.image);
    }
  }

  const Invocation& call_;
  Session& session_;
  const Place& place_;
  const PullOptions& options_;
  Project& project_;
  std::vector<Object> pods_;
  json::object record_;                             // by service
  std::map<std::string, RecordedImage> known_;      // by image
  std::map<std::string, ImageQuestion> questions_;  // by image
};

}  // namespace

ObjectKey record_of_images(const Place& place) {
  return {&schema::builtin_kind("", "configmaps"), place.ns,
          compose_names::kImagesRecordPrefix + place.project};
}

Status find_images(const Invocation& call, Session& session, const Place& place,
                   const Translation& draft, const PullOptions& options, const Deadline& deadline,
                   Project* project) {
  return ImageFinder(call, session, place, options, *project).run(draft, deadline);
}

std::optional<wire::RequestT> request_to_pin_images(const Object& before,
                                                    const json::object& manifest,
                                                    const std::vector<Object>& pods) {
  if (before.kind().group != "apps") return std::nullopt;
  const json::object old = pod_spec_of(fields_in(before));
  json::object patch;
  pod_spec_in(patch) = old;
  for (json::object* container : containers_in(pod_spec_in(patch))) {
    const std::string name = string_in(*container, "name");
    const std::string image = string_in(*container, "image");
    if (!string_in(container_named(manifest, name), "image").starts_with(image + "@")) continue;
    if (std::string digest = running_digest(pods, name, image); !digest.empty())
      (*container)["image"] = fmt::format("{}@{}", image, digest);
  }
  if (pod_spec_of(patch) == old) return std::nullopt;
  return kit::merge_patch_request(before.key(), json::serialize(patch), {});
}

}  // namespace kubus::cli::compose
