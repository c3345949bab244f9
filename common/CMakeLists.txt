# The layers, lowest first. A folder may use only folders above it in this list.
foreach(folder arguments base certs seal http compression cnn exposure zoo protocol voting partition planning render onnx npz engine profile profiler image answer regions drawing
               bundle store runtime transport messaging service
               client home_assistant video tracking)
  add_subdirectory(${folder})
endforeach()
