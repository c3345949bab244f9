// Runs a model once in ONNX Runtime, on one thread, between the marks that count.c looks for.
// Usage: onnxruntime LIBRARY MODEL [warm]. With "warm", an uncounted run comes first.
// The npm package has no headers, so functions are found by their position in the C API's table,
// which never changes.
#include <dlfcn.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
  kGetErrorMessage = 2,
  kCreateEnv = 3,
  kCreateSession = 7,
  kRun = 9,
  kCreateSessionOptions = 10,
  kSetIntraOpNumThreads = 24,
  kSessionGetInputTypeInfo = 33,
  kSessionGetInputName = 36,
  kSessionGetOutputName = 37,
  kCreateTensorAsOrtValue = 48,
  kGetTensorMutableData = 51,
  kCastTypeInfoToTensorInfo = 55,
  kGetDimensions = 62,
  kGetAllocatorWithDefaultOptions = 78,
};
enum { kApiVersion = 17, kLogErrors = 3, kFloat = 1 };
enum { kMark = 10001, kBegin = 0, kStop = 1, kPrint = 2 };  // As in count.c.

typedef void* (*Function)();
static const Function* api;

static void check(void* status) {
  if (status == NULL) return;
  fprintf(stderr, "ONNX Runtime: %s\n", (const char*)api[kGetErrorMessage](status));
  _exit(EXIT_FAILURE);
}

// A tensor for the session's first input, which must be a float32 image.
static void* make_input(void* session, void* allocator) {
  const size_t first = 0;
  const size_t rank = 4;
  void* type = NULL;
  void* info = NULL;
  void* input = NULL;
  int64_t shape[4] = {0};
  float* values = NULL;
  check(api[kSessionGetInputTypeInfo](session, first, &type));
  check(api[kCastTypeInfoToTensorInfo](type, &info));
  check(api[kGetDimensions](info, shape, rank));
  check(api[kCreateTensorAsOrtValue](allocator, shape, rank, kFloat, &input));
  check(api[kGetTensorMutableData](input, &values));
  for (int64_t i = 0; i < shape[0] * shape[1] * shape[2] * shape[3]; ++i) {
    values[i] = (float)(i * 7919 % 1000) / 500 - 1;
  }
  return input;
}

int main(int argc, char** argv) {
  void* library = argc < 3 ? NULL : dlopen(argv[1], RTLD_NOW);
  if (library == NULL) {
    fprintf(stderr, "usage: onnxruntime LIBRARY MODEL [warm]; the library must be loadable\n");
    return EXIT_FAILURE;
  }
  const Function* base = ((Function)dlsym(library, "OrtGetApiBase"))();
  api = base[0](kApiVersion);
  const size_t first = 0;
  const size_t one = 1;
  void* environment = NULL;
  void* options = NULL;
  void* session = NULL;
  void* allocator = NULL;
  char* input_name = NULL;
  char* output_name = NULL;
  check(api[kCreateEnv](kLogErrors, "hyps", &environment));
  check(api[kCreateSessionOptions](&options));
  check(api[kSetIntraOpNumThreads](options, 1));
  check(api[kCreateSession](environment, argv[2], options, &session));
  check(api[kGetAllocatorWithDefaultOptions](&allocator));
  check(api[kSessionGetInputName](session, first, allocator, &input_name));
  check(api[kSessionGetOutputName](session, first, allocator, &output_name));
  void* input = make_input(session, allocator);
  for (int runs = argc > 3 ? 2 : 1; runs > 0; --runs) {
    void* output = NULL;
    syscall(kMark, kBegin);
    check(api[kRun](session, NULL, &input_name, &input, one, &output_name, one, &output));
    syscall(kMark, kStop);
  }
  syscall(kMark, kPrint);
  _exit(EXIT_SUCCESS);
}
