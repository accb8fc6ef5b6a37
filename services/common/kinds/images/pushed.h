// What PushedImages (schemas/images/v1/pushed.fbs) mean. Pure.
//
// Objects. There is one for each repository and digest, with any number of tags. An image whose tag
// has moved on stays, and can be used by its digest. Clients push the parts of an index by their
// digests, so these have objects without tags; the index doesn't need those objects. Deleting the
// object removes the image, and creating it again within a day brings the image back.
//
// Rights. A push needs `create` and `patch` on pushedimages. Pushes and pulls need `get` on
// pushedimages/content. An object that is written by hand reaches only its namespace's blobs.
//
// Bytes. A holder has each blob in the file STATE/images/FOLDER/HEX, which never changes. Files
// with a dot in their names belong to the image server. To restore an image, push it again, or
// rename complete files into that place on any node: within seconds the node becomes a holder of
// each image that has no holder. Files that no object names stay for a day. With a node's
// certificate, https://HOLDER/pushed/FOLDER/blobs/DIGEST reads a blob.
//
// Pulls. The image server writes containerd's hosts.toml for kHost before its --hosts-file. It
// gives its containerd the images of all namespaces: the store and the kubelet decide about Pods.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/object.h"

namespace kubus::pushed {

inline constexpr const char* kHost = "cluster.kubus.local";
// Below a machine's state directory.
inline constexpr const char* kDirectory = "images";
// The answer to GET /v2/ has this header for every authenticated client. It lists the platforms of
// the nodes that can run pushed images, such as "linux/amd64,linux/arm64". Without such nodes it
// is absent.
inline constexpr const char* kPlatformsHeader = "kubus-platforms";
// On a Node: the port of its image server. Nodes of 0.2.0 and nodes with another's runtime lack it,
// and can't run pushed images.
inline constexpr const char* kPortAnnotation = "kubus.io/images-port";
// Of one image.
inline constexpr size_t kMaxBlobs = 2000, kMaxTags = 1000;

const schema::KindInfo& kind();

bool is_digest(std::string_view text);  // only sha256
bool is_tag(std::string_view text);
bool is_repository(std::string_view text);  // "web", "tools/lint"

// Whether a Pod's image has the host kHost, in any case of letters and with any port.
bool has_host(std::string_view image);

struct Reference {
  std::string ns, repository;
  std::string tag = {}, digest = {};  // the digest decides if both are set

  // Returns "cluster.kubus.local/shop/web:1", or the form with the digest.
  std::string text() const;
};
// Reads a Pod's image; the default tag is "latest". Returns nullopt if the name is malformed or
// doesn't start with exactly kHost.
std::optional<Reference> parse_reference(std::string_view image);

// Returns the name that the store requires for the object: "web-3f9a1c8c41e0".
std::string object_name(std::string_view repository, std::string_view digest);
// Returns "NAME_UID" of a Namespace: a later namespace of that name doesn't inherit the blobs. The
// store writes it into spec.folder. Only an administrator can keep the folder of an earlier
// namespace of that name, as an undo or a restore needs.
std::string folder_of(const Object& ns);
bool is_folder(std::string_view text);

struct Holder {
  std::string node, address;
};

// The fields of a PushedImage.
struct Image {
  static Image of(const Object& object);
  // Returns the object to create, without a status.
  boost::json::object to_json() const;
  bool has_blob(std::string_view blob) const;
  bool is_held_by(std::string_view node) const;

  std::string ns, repository, digest;
  std::vector<std::string> tags = {}, blobs = {}, platforms = {};  // `blobs` includes `digest`
  int64_t size = 0, pushed_at_ms = 0;
  std::string folder = {};
  std::vector<std::string> keepers = {};
  std::vector<Holder> holders = {};
};

// Returns the field selector for the objects of a repository.
std::string selector_of(std::string_view repository);
// Returns the object that the reference names; an empty one if there is none. If no object has a
// digest as its own, one that has it among its blobs counts. Of several, the latest push counts.
Object find(const std::vector<Object>& images, const Reference& reference);

}  // namespace kubus::pushed
