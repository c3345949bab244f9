"use strict";
(() => {
  // node_modules/preact/dist/preact.mjs
  var n;
  var t;
  var r;
  var i;
  var f;
  var u;
  var o;
  var e;
  var l;
  var c;
  var a;
  var s;
  var h = /* @__PURE__ */ Symbol.for("pv");
  var p = {};
  var y = [];
  var v = /^m(i|n|o|s|text|space)$/;
  var w = Array.isArray;
  var d = y.slice;
  var _ = Object.assign;
  function g(n2) {
    n2 && n2.parentNode && n2.remove();
  }
  function m(r3, i3, f4, u3, o4) {
    var e3 = { type: r3, props: i3, key: f4, ref: u3, __k: null, __: null, __b: 0, __e: null, __c: null, constructor: h, __v: o4 || ++t, __i: -1, __u: 0 };
    return !o4 && n.vnode && n.vnode(e3), e3;
  }
  function $(n2) {
    return n2.children;
  }
  function x(n2, t3) {
    this.props = n2, this.context = t3, this.__g = 0;
  }
  function S(n2, t3) {
    if (null != t3) {
      for (var r3; t3 < n2.__k.length; t3++) if ((r3 = n2.__k[t3]) && r3.__e) return r3.__e;
      if ("function" != typeof n2.type || n2.props.__P) return null;
    }
    return n2.__ && S(n2.__, n2.__i + 1);
  }
  function C(t3) {
    (8 & t3.__g || (t3.__g |= 8, i.push(t3), u++)) && f == n.debounceRendering || ((f = n.debounceRendering) || queueMicrotask)(j);
  }
  function j() {
    try {
      for (var t3, r3, e3, l3, c3, a4, s3, p3 = 1; i.length; ) if (n.__k && n.__k(), i.length > p3 && i.sort(o), t3 = i.shift(), p3 = i.length, t3 && 8 & t3.__g && (c3 = t3.__P) && (l3 = (r3 = t3.__v).__e, a4 = [], s3 = [], (e3 = _({ constructor: h }, r3)).__v = r3.__v + 1, n.vnode && n.vnode(e3), N(c3, e3, r3, t3.__n, c3.namespaceURI, 32 & r3.__u ? [l3] : null, a4, l3 || S(r3), 32 & r3.__u, s3), e3.__v = r3.__v, e3.__.__k[e3.__i] = e3, B(a4, e3, s3), r3.__ = r3.__e = null, e3.__e != l3)) for (; (e3 = e3.__) && e3.__c && !e3.props.__P; ) e3.__e = null, e3.__k.some(function(n2) {
        return n2 && (e3.__e = n2.__e);
      });
    } finally {
      (u = i.length) && (f || queueMicrotask)(j);
    }
  }
  function L(n2, t3, r3, i3, f4, u3, o4, e3, l3, c3, a4) {
    var s3, h3, v3, d3, _3, g3, k2, b = i3.__k || y;
    for (w(t3) || (t3 = [t3]), l3 = H(r3, t3, b, l3, g3 = t3.length), s3 = 0; s3 < g3; s3++) null != (v3 = r3.__k[s3]) && (h3 = ~v3.__i && b[v3.__i] || p, v3.__i = s3, k2 = N(n2, v3, h3, f4, u3, o4, e3, l3, c3, a4), d3 = v3.__e, (h3.ref != v3.ref || 8 & h3.__u) && (h3.ref && E(h3.ref, null, v3, h3), v3.ref && a4.push(v3.ref, v3.__c || d3, v3)), _3 = _3 || d3, !(4 & v3.__u) || v3.__v && l3 && l3 == h3.__e && "function" == typeof v3.type ? "function" == typeof v3.type && void 0 !== k2 ? l3 = k2 : d3 && (l3 = d3.nextSibling) : l3 = I(v3, l3, n2, !h3.__v), h3.__ && (h3.__ = h3.__e = null), v3.__u &= -21);
    return r3.__e = _3, l3;
  }
  function H(n2, t3, r3, i3, f4) {
    var u3, o4, e3, l3, c3, a4, s3, p3, y3, v3 = r3.length, d3 = v3, _3 = 0, g3 = 0, k2 = n2.__k = Array(f4);
    for (u3 = 0; u3 < f4; u3++) null != (o4 = t3[u3]) && "boolean" != typeof o4 && "function" != typeof o4 ? ("object" != typeof o4 || o4.constructor === String ? o4 = k2[u3] = m(null, o4) : w(o4) ? o4 = k2[u3] = m($, { children: o4 }) : o4.constructor === h && o4.__b ? o4 = k2[u3] = m(o4.type, o4.props, o4.key, o4.ref, o4.__v) : k2[u3] = o4, l3 = u3 + _3, o4.__ = n2, o4.__b = n2.__b + 1, e3 = null, ~(c3 = o4.__i = A(o4, r3, l3, d3)) && (d3--, (e3 = r3[c3]) && (e3.__u |= 2)), e3 && e3.__v ? (o4.__u |= 16, c3 == l3 - 1 ? _3-- : c3 == l3 + 1 ? _3++ : c3 != l3 && (c3 > l3 ? _3-- : _3++, g3 = 1)) : (~c3 || (f4 > v3 ? _3-- : f4 < v3 && _3++), "function" != typeof o4.type && (o4.__u |= 4))) : k2[u3] = null;
    if (g3) {
      for (a4 = [], s3 = [], u3 = 0; u3 < f4; u3++) if ((o4 = k2[u3]) && 16 & o4.__u) {
        for (_3 = 0, p3 = a4.length; _3 < p3; ) a4[y3 = _3 + p3 >> 1] < o4.__i ? _3 = y3 + 1 : p3 = y3;
        a4[_3] = o4.__i, s3[u3] = _3 + 1;
      }
      for (_3 = a4.length; u3--; ) s3[u3] && (s3[u3] == _3 ? _3-- : k2[u3].__u |= 4);
    }
    if (d3) for (u3 = 0; u3 < v3; u3++) !(e3 = r3[u3]) || 2 & e3.__u || (e3.__e == i3 && (i3 = S(e3)), F(e3, e3));
    return i3;
  }
  function I(n2, t3, r3, i3) {
    var f4, u3, o4, e3, l3;
    if ("function" == typeof n2.type) {
      if (n2.props.__P) return t3;
      if (f4 = n2.__k) for (u3 = 0; u3 < f4.length; u3++) (o4 = f4[u3]) && (o4.__ = n2, t3 = I(o4, t3, r3, false));
      return t3;
    }
    for (t3 && !t3.parentNode && (t3 = S(n2)) && !t3.parentNode && (t3 = null), e3 = n2.__e, l3 = t3; l3 && 8 == l3.nodeType; ) l3 = l3.nextSibling;
    for (e3 != l3 && (!i3 && r3.moveBefore && e3.parentNode ? r3.moveBefore(e3, t3) : r3.insertBefore(e3, t3 || null)), t3 = e3; (t3 = t3 && t3.nextSibling) && 8 == t3.nodeType && !t3.data.startsWith("$s"); ) ;
    return t3;
  }
  function A(n2, t3, r3, i3) {
    var f4, u3 = n2.key, o4 = n2.type, e3 = t3[r3], l3 = e3 && !(2 & e3.__u);
    if (null === e3 && null == u3 || l3 && u3 == e3.key && o4 == e3.type) return r3;
    if (i3 > (l3 ? 1 : 0)) {
      for (f4 = r3 - 1; f4 >= 0; f4--) if ((e3 = t3[f4]) && !(2 & e3.__u) && u3 == e3.key && o4 == e3.type) return f4;
      for (f4 = r3 + 1; f4 < t3.length; f4++) if ((e3 = t3[f4]) && !(2 & e3.__u) && u3 == e3.key && o4 == e3.type) return f4;
    }
    return -1;
  }
  function O(n2, t3, r3) {
    null == r3 && (r3 = ""), "-" == t3[0] ? n2.setProperty(t3, r3) : n2[t3] = r3;
  }
  function P(n2, t3, r3, i3, f4) {
    var u3, o4;
    if ("style" == t3) if ("string" == typeof r3) n2.style.cssText = r3;
    else {
      if ("string" == typeof i3 && (n2.style.cssText = i3 = ""), i3) for (t3 in i3) r3 && t3 in r3 || O(n2.style, t3);
      if (r3) for (t3 in r3) i3 && r3[t3] === i3[t3] || O(n2.style, t3, r3[t3]);
    }
    else if ("o" == t3[0] && "n" == t3[1]) "function" != typeof r3 && (r3 = null), (n2.__e || (n2.__e = {}))[t3] = r3, r3 && "function" == typeof i3 || (o4 = a[t3] || (a[t3] = T(t3)), (n2.__a || (n2.__a = {}))[t3] = c, u3 = t3 != (t3 = t3.replace(l, "$1")), (t3 = t3.slice(2))[0] < "a" && (t3 = t3.toLowerCase()), r3 ? n2.addEventListener(t3, o4, u3) : n2.removeEventListener(t3, o4, u3));
    else {
      if ("http://www.w3.org/2000/svg" == f4) t3 = t3.replace(/xlink(H|:h)/, "h").replace(/sName$/, "s");
      else if ("width" != t3 && "height" != t3 && "href" != t3 && "list" != t3 && "form" != t3 && "tabIndex" != t3 && "download" != t3 && "rowSpan" != t3 && "colSpan" != t3 && "role" != t3 && "popover" != t3 && t3 in n2) try {
        return void (n2[t3] = null == r3 ? "" : r3);
      } catch (n3) {
      }
      if ("function" == typeof r3) return;
      null == r3 || false === r3 && "-" != t3[4] ? n2.removeAttribute(t3) : n2.setAttribute(t3, "popover" == t3 && 1 == r3 ? "" : r3);
    }
  }
  function T(t3) {
    return function(r3) {
      var i3 = this.__e;
      if (i3) {
        if (i3 = i3[t3], null == r3[e]) r3[e] = c++;
        else if (r3[e] < this.__a[t3]) return;
        return i3(n.event ? n.event(r3) : r3);
      }
    };
  }
  function N(t3, r3, i3, f4, u3, o4, e3, l3, c3, a4) {
    var s3, p3, v3, w2, d3, k2, b, m3, M, C3, j2, H2, I2, q, A3, O3, P3, T3, N2 = r3.type;
    if (r3.constructor !== h) return null;
    128 & i3.__u && (c3 = 32 & i3.__u, s3 = i3.__c.__z) && (r3.__u |= c3, p3 = o4 = [], 8 == s3.nodeType ? l3 = V(s3, o4) : o4.push(s3), l3 = o4[0] || l3), (s3 = n.__b) && s3(r3);
    n: if ("function" == typeof N2) {
      v3 = e3.length;
      try {
        if (m3 = r3.props, M = (s3 = N2.prototype) && s3.render, C3 = (s3 = N2.contextType) && f4[s3.__c], j2 = s3 ? C3 ? C3.props.value : s3.__ : f4, (w2 = i3.__c) ? (r3.__c = w2, 2 & w2.__g && (w2.__g |= 1)) : (M ? r3.__c = w2 = new N2(m3, j2) : (r3.__c = w2 = new x(m3, j2), w2.constructor = N2, w2.render = G), C3 && C3.sub(w2), w2.state || (w2.state = {}), w2.__n = f4, w2.__g |= 8, w2.__h = [], w2.__k = []), M && (w2.__s || (w2.__s = w2.state), N2.getDerivedStateFromProps && (w2.__s == w2.state && (w2.__s = _({}, w2.__s)), _(w2.__s, N2.getDerivedStateFromProps(m3, w2.__s)))), d3 = w2.props, k2 = w2.state, w2.__v = r3, i3.__c) {
          if (m3 !== d3 && M && !N2.getDerivedStateFromProps && w2.componentWillReceiveProps && w2.componentWillReceiveProps(m3, j2), r3.__v == i3.__v && !(8 & w2.__g) || !(4 & w2.__g) && w2.shouldComponentUpdate && false === w2.shouldComponentUpdate(m3, w2.__s, j2)) {
            r3.__v != i3.__v && (w2.props = m3, w2.state = w2.__s, w2.__g &= -9), r3.__e = i3.__e, r3.__k = i3.__k, r3.__k.some(function(n2) {
              n2 && (n2.__ = r3);
            }), y.push.apply(w2.__h, w2.__k), w2.__k = [], w2.__h.length && e3.push(w2), l3 = S(i3);
            break n;
          }
          w2.componentWillUpdate && w2.componentWillUpdate(m3, w2.__s, j2), M && w2.componentDidUpdate && w2.__h.push(function() {
            w2.componentDidUpdate(d3, k2, b);
          });
        } else M && !N2.getDerivedStateFromProps && w2.componentWillMount && w2.componentWillMount(), M && w2.componentDidMount && w2.__h.push(w2.componentDidMount);
        w2.context = j2, w2.props = m3, w2.__P = t3, w2.__g &= -5, H2 = n.__r, I2 = M ? 1 : 25;
        do {
          w2.__g &= -9, H2 && H2(r3), s3 = w2.render(w2.props, w2.state = w2.__s, w2.context);
        } while (8 & w2.__g && --I2);
        M && (y.push.apply(w2.__h, w2.__k), w2.__k = []), w2.state = w2.__s, w2.getChildContext && (f4 = _({}, f4, w2.getChildContext())), M && i3.__c && w2.getSnapshotBeforeUpdate && (b = w2.getSnapshotBeforeUpdate(d3, k2)), q = s3 && s3.type === $ && null == s3.key ? s3.props.children : s3, m3.__P && (s3 = l3, u3 = (t3 = m3.__P).namespaceURI, c3 = o4 = null, i3.props && i3.props.__P != t3 && (i3.__k.some(function(n2) {
          n2 && F(n2, n2);
        }), i3.__k = null), l3 = i3.__k && S(i3, 0)), l3 = L(t3, q, r3, i3, f4, u3, o4, e3, l3, c3, a4), m3.__P && (r3.__e = null, l3 = s3), r3.__u &= -161, p3 && p3.some(g), w2.__h.length && e3.push(w2), 1 & w2.__g && (w2.__g &= -4);
      } catch (t4) {
        if (e3.length = v3, r3.__v = null, c3 || o4) if (t4 && t4.then) {
          if (r3.__u |= 128 | c3, o4) {
            for (~(P3 = o4.indexOf(l3 || void 0)) || (P3 = o4.length); (T3 = o4[P3 - 1]) && 8 == T3.nodeType; ) P3--;
            for (; P3 < o4.length; P3++) if (T3 = o4[P3]) if (o4[P3] = null, A3) {
              if (T3 == O3) break;
            } else {
              if (8 != T3.nodeType) break;
              T3.data.startsWith("$s") && (O3 = V(A3 = T3));
            }
          }
          if (!A3) {
            for (; l3 && 8 == l3.nodeType && l3.nextSibling; ) l3 = l3.nextSibling;
            A3 = l3;
          }
          (s3 = V(A3 = r3.__c.__z || (r3.__c.__z = A3))) ? (r3.__e = A3, l3 = s3) : r3.__e = l3, l3 = l3 && l3.nextSibling;
        } else o4 && o4.some(g);
        else r3.__e = i3.__e;
        r3.__k || (r3.__k = i3.__k || []), r3.__k.some(function(n2) {
          n2 && (n2.__ = r3);
        }), t4 && t4.then || z(r3), (s3 = i3.__c) && s3.__v != r3 && ((r3.__c = s3).__v = r3), n.__e(t4, r3, i3);
      }
    } else l3 = r3.__e = D(i3.__e, r3, i3, f4, u3, o4, e3, c3, a4, t3);
    return (s3 = n.diffed) && s3(r3), l3;
  }
  function V(n2, t3) {
    if (n2 && 8 == n2.nodeType && n2.data.startsWith("$s")) for (var r3 = 1; n2 = n2.nextSibling; ) {
      if (8 == n2.nodeType) {
        if (n2.data.startsWith("$s")) r3++;
        else if (n2.data.startsWith("/$s") && !--r3) return n2;
      }
      t3 && t3.push(n2);
    }
  }
  function z(n2) {
    n2 && (n2.__c && (n2.__c.__g |= 4), n2.__k && n2.__k.some(z));
  }
  function B(t3, r3, i3) {
    for (var f4 = 0; f4 < i3.length; ) E(i3[f4++], i3[f4++], i3[f4++]);
    n.__c && n.__c(r3, t3), t3.some(function(r4) {
      try {
        t3 = r4.__h, r4.__h = [], t3.some(function(n2) {
          n2.call(r4);
        });
      } catch (t4) {
        n.__e(t4, r4.__v);
      }
    });
  }
  function D(t3, r3, i3, f4, u3, o4, e3, l3, c3, a4) {
    var s3, h3, y3, w2, _3, k2, b, m3, M = i3.props || p, $2 = r3.props, x3 = r3.type;
    if ("svg" == x3 ? u3 = "http://www.w3.org/2000/svg" : "math" == x3 ? u3 = "http://www.w3.org/1998/Math/MathML" : u3 || (u3 = "http://www.w3.org/1999/xhtml"), o4) {
      for (s3 = 0; s3 < o4.length; s3++) if ((_3 = o4[s3]) && (x3 ? _3.localName == x3 : 3 == _3.nodeType)) {
        t3 = _3, o4[s3] = null;
        break;
      }
    }
    if (!t3) {
      if (m3 = a4.ownerDocument || document, !x3) return m3.createTextNode($2);
      t3 = m3.createElementNS(u3, x3, $2.is ? $2 : a4), l3 && (n.__m && n.__m(r3, o4), l3 = false), o4 = null;
    }
    if (x3) {
      if (a4 = "template" == x3 && t3.content || t3, o4 = "textarea" == x3 && null != $2.defaultValue ? null : o4 && d.call(a4.childNodes), !l3 && o4) for (M = {}, s3 = 0; s3 < t3.attributes.length; s3++) M[(_3 = t3.attributes[s3]).name] = _3.value;
      for (s3 in M) _3 = M[s3], "dangerouslySetInnerHTML" == s3 ? y3 = _3 : "children" == s3 || s3 in $2 || "value" == s3 && "defaultValue" in $2 || "checked" == s3 && "defaultChecked" in $2 || P(t3, s3, null, _3, u3);
      for (s3 in $2) _3 = $2[s3], "children" == s3 ? w2 = _3 : "dangerouslySetInnerHTML" == s3 ? h3 = _3 : "value" == s3 ? k2 = _3 : "checked" == s3 ? b = _3 : l3 && "function" != typeof _3 || M[s3] === _3 || P(t3, s3, _3, M[s3], u3);
      h3 ? (l3 || y3 && (h3.__html == y3.__html || h3.__html == t3.innerHTML) || (t3.innerHTML = h3.__html), r3.__k = []) : (y3 && (t3.textContent = ""), ("foreignObject" == x3 || "http://www.w3.org/1998/Math/MathML" == u3 && v.test(x3)) && (u3 = "http://www.w3.org/1999/xhtml"), L(a4, w2, r3, i3, f4, u3, o4, e3, o4 ? o4[0] : i3.__k && S(i3, 0), l3, c3), o4 && o4.some(g)), l3 && "textarea" != x3 || (s3 = "value", "progress" == x3 && null == k2 ? t3.removeAttribute(s3) : null == k2 || k2 === t3[s3] && ("progress" != x3 || k2) || P(t3, s3, k2, M[s3], u3), s3 = "checked", null != b && b != t3[s3] && P(t3, s3, b, M[s3], u3));
    } else M === $2 || l3 && t3.data == $2 || (t3.data = $2);
    return t3;
  }
  function E(t3, r3, i3, f4) {
    try {
      "function" == typeof t3 ? r3 ? r3.__x = t3(r3) || 1 : f4 && (f4 = f4.__c || f4.__e) && (r3 = f4.__x) && (f4.__x = null, "function" == typeof r3 ? r3() : t3(null)) : t3.current = r3;
    } catch (t4) {
      n.__e(t4, i3);
    }
  }
  function F(t3, r3, i3) {
    var f4, u3, o4, e3;
    if (n.unmount && n.unmount(t3), !(f4 = t3.ref) || f4.current && f4.current != t3.__e || E(f4, null, r3, t3), f4 = t3.__c) {
      if (f4.componentWillUnmount) try {
        f4.componentWillUnmount();
      } catch (t4) {
        n.__e(t4, r3);
      }
      f4.__P = f4.__n = null;
    }
    if (f4 = t3.__k) for (e3 = 0; e3 < f4.length; e3++) f4[e3] && F(f4[e3], r3, "function" != typeof t3.type || i3 && !t3.props.__P);
    i3 || ((f4 = t3.__c) && (f4 = f4.__z) && (u3 = V(f4, o4 = [])) && (f4 == t3.__e && o4.some(g), g(u3), g(f4)), g(t3.__e)), t3.__e = t3.__c = t3.__ = null;
  }
  function G(n2, t3, r3) {
    return this.constructor(n2, r3);
  }
  function J(t3, r3) {
    var i3, f4, u3, o4;
    n.__ && n.__(t3, r3), 9 == r3.nodeType && (r3 = r3.documentElement), f4 = (i3 = t3 && 32 & t3.__u) ? null : r3.__k, r3.__k = m($, { children: [t3] }), u3 = [], o4 = [], N(r3, r3.__k, f4 || p, p, r3.namespaceURI, f4 ? null : r3.firstChild ? d.call(r3.childNodes) : null, u3, f4 ? f4.__e : r3.firstChild, i3, o4), B(u3, r3.__k, o4), r3.__k.props.children = null;
  }
  function Q(n2) {
    function t3(n3) {
      var r3, i3;
      return this.getChildContext || (r3 = /* @__PURE__ */ new Set(), (i3 = {})[t3.__c] = this, this.getChildContext = function() {
        return i3;
      }, this.shouldComponentUpdate = function(n4) {
        this.props.value != n4.value && r3.forEach(function(n5) {
          n5.__g |= 4, C(n5);
        });
      }, this.sub = function(n4) {
        r3.add(n4);
        var t4 = n4.componentWillUnmount;
        n4.componentWillUnmount = function() {
          r3.delete(n4), t4 && t4.call(n4);
        };
      }), n3.children;
    }
    return t3.__c = "__cC" + s++, t3.__ = n2, t3.Provider = (t3.Consumer = function(n3, t4) {
      return n3.children(t4);
    }).contextType = t3, t3;
  }
  n = { __e: function(n2, t3, r3, i3) {
    for (var f4, o4, e3; t3 = t3.__; ) if ((f4 = t3.__c) && (t3 = f4.__v) && !(1 & f4.__g)) {
      f4.__g |= 4;
      try {
        if ((e3 = (o4 = f4.constructor) && o4.getDerivedStateFromError) && f4.setState(o4.getDerivedStateFromError(n2)), f4.componentDidCatch && (f4.componentDidCatch(n2, i3 || {}), e3 = 1), e3 && 8 & f4.__g) return void (f4.__g |= 2);
      } catch (t4) {
        n2 = t4;
      }
    }
    throw u = 0, n2;
  } }, t = 0, r = function(n2) {
    return null != n2 && n2.constructor === h;
  }, x.prototype.setState = function(n2, t3) {
    var r3 = this.__s;
    r3 && r3 != this.state || (r3 = this.__s = _({}, this.state)), "function" == typeof n2 && (n2 = n2(_({}, r3), this.props)), n2 && (_(r3, n2), this.__v && (t3 && this.__k.push(t3), C(this)));
  }, x.prototype.forceUpdate = function(n2) {
    this.__v && (this.__g |= 4, n2 && this.__h.push(n2), C(this));
  }, x.prototype.render = $, i = [], u = 0, o = function(n2, t3) {
    return n2.__v.__b - t3.__v.__b;
  }, e = /* @__PURE__ */ Symbol(), l = /(PointerCapture)$|Capture$/i, c = 0, a = {}, s = 0;

  // src/login.ts
  var KEY = "hyps-user";
  var SESSION_KEY = "hyps-session ";
  var otherTabs = new BroadcastChannel("hyps-log-out");
  var current;
  var currentUser = () => current;
  var isClosed = (access) => access !== void 0 && access !== "open" && access !== "passwords";
  var lacksSession = (access) => isClosed(access) && !current?.session;
  function savedUser() {
    try {
      return JSON.parse(sessionStorage.getItem(KEY) ?? localStorage.getItem(KEY) ?? "null") ?? void 0;
    } catch {
      return void 0;
    }
  }
  function rememberSession(session) {
    try {
      localStorage.setItem(SESSION_KEY + session, "yes");
    } catch {
    }
  }
  function takeSessions() {
    const sessions = /* @__PURE__ */ new Set([current?.session, savedUser()?.session]);
    try {
      for (const key of Object.keys(localStorage).filter((one) => one.startsWith(SESSION_KEY))) {
        sessions.add(key.slice(SESSION_KEY.length));
        localStorage.removeItem(key);
      }
    } catch {
    }
    return [...sessions].filter((session) => session !== void 0);
  }
  var logOutOtherTabs = () => otherTabs.postMessage("");
  var onLogOutElsewhere = (listener) => otherTabs.addEventListener("message", listener);
  function saveUser(user) {
    current = user;
    if (user?.session) rememberSession(user.session);
    try {
      if (user) sessionStorage.setItem(KEY, JSON.stringify(user));
      else sessionStorage.removeItem(KEY);
      if (user?.session) localStorage.setItem(KEY, JSON.stringify(user));
      else localStorage.removeItem(KEY);
    } catch {
    }
  }

  // src/words.ts
  function bytes(count) {
    for (const [size, unit] of [[2 ** 30, "GB"], [2 ** 20, "MB"], [2 ** 10, "KB"]]) {
      if (count >= size) return `${(count / size).toFixed(count < 10 * size ? 1 : 0)} ${unit}`;
    }
    return `${count} B`;
  }
  function duration(ms) {
    if (ms < 1e3) return `${Math.round(ms)} ms`;
    return ms < 1e5 ? `${(ms / 1e3).toFixed(1)} s` : `${Math.round(ms / 6e4)} min`;
  }
  var plural = (count, word) => `${count} ${word}${count === 1 ? "" : "s"}`;
  var list = (words) => words.length < 2 ? words.join() : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`;
  var time = (at) => at.toLocaleTimeString("en-GB");
  var nameOf = ({ label, id, track, track_label }) => `${track_label || label || `class ${id}`}${track === void 0 ? "" : ` #${track}`}`;
  var share = (value) => value >= 0 && value <= 1 ? `${Math.round(value * 100)} %` : value.toFixed(2);
  var finding = (found) => found.track === void 0 ? `${nameOf(found)} ${share(found.probability ?? found.score ?? found.area ?? 0)}` : nameOf(found);
  var dateAndTime = (at) => `${at.toLocaleDateString("en-GB", { day: "numeric", month: "short" })} ${time(at)}`;
  var moment = (unixMs) => (new Date(unixMs).toDateString() === (/* @__PURE__ */ new Date()).toDateString() ? time : dateAndTime)(new Date(unixMs));
  var titleOf = (camera) => camera.display_name || camera.name;
  var directionName = (camera, line = "", direction = "") => camera?.directions?.[line]?.split(",")[direction === "left" || direction === "up" ? 0 : 1] ?? direction;
  function eventText({ event, label, track, zone, line, direction }, camera) {
    if (event === "update") return `${label} #${track} has a new reading`;
    if (event === "reject") return `${label} #${track} was not reported`;
    const what = event === "cross" ? `crossed ${line}, going ${directionName(camera, line, direction)}` : `${event === "enter" ? "entered" : "left"} ${zone ?? ""}`;
    return `${label} #${track} ${what}`.trim();
  }
  function recheckText({ model, verdict, score, detected, reason }) {
    if (verdict === "unchecked") return `${model} did not check it: ${reason}.`;
    const sure = score === void 0 ? "" : ` (${Math.round(100 * score)} %)`;
    if (verdict === "rejected") return `${model} rejected it: ${reason ?? "it found nothing there"}${sure}.`;
    return `${model} ${detected ? `corrected the label “${detected}”` : "confirmed it"}${sure}.`;
  }
  var rechecksText = ({ per_minute, delay_ms, confirmed, rejected, late }) => `${per_minute.toFixed(1)} rechecks per minute, delaying events by ${duration(delay_ms)}; ${confirmed} confirmed, ${rejected} rejected, ${late} late`;
  var localInput = (unixMs) => unixMs === void 0 ? "" : new Date(unixMs - new Date(unixMs).getTimezoneOffset() * 6e4).toISOString().slice(0, 16);
  function nameFor(typed, taken, otherwise = "camera") {
    if (/^[\w.-]+$/.test(typed)) return typed;
    const plain = typed.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase().replace(/[^\w.]+/g, "-").replace(/^-|-$/g, "").slice(0, 60) || otherwise;
    let name = plain;
    for (let number = 2; taken.includes(name); number++) name = `${plain}-${number}`;
    return name;
  }
  var sentence = (clause) => `${clause.charAt(0).toUpperCase()}${clause.slice(1)}.`;
  var withoutFingerprint = (story) => story.replace(/(numerics fingerprint) \([^)]*\)/g, "$1");
  var shellWords = (words) => words.map((word) => /^[\w=,.-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`).join(" ");

  // src/gateway.ts
  var NoGateway = class extends Error {
  };
  var NotFound = class extends Error {
  };
  var Unavailable = class extends Error {
  };
  var asHeader = (value) => JSON.stringify(value).replace(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`);
  var base = "";
  var useGatewayAt = (host) => void (base = host === location.host ? "" : `${location.protocol}//${host}/`);
  async function post(action, body, headers = {}) {
    if (self !== top && !action.startsWith("log-")) throw new Error("the dashboard is embedded in another page; open it in its own tab to make changes");
    const response = await fetch(`${base}dashboard/${action}`, { method: "POST", body, headers: { "Hyps-Login": asHeader(currentUser() ?? {}), ...headers } }).catch(() => void 0);
    const reply = await response?.json().catch(() => void 0);
    if (!reply) throw new NoGateway("the gateway did not reply; check that it is running, and whether the change took effect");
    if (response?.ok) return reply;
    const Failure = response?.status === 429 || response?.status === 503 ? Unavailable : response?.status === 404 ? NotFound : Error;
    throw new Failure(String(reply.error).replace(/^hyps: /m, "").trim());
  }
  async function checkServer() {
    const response = await fetch("index.html", { cache: "no-store" }).catch(() => void 0);
    if (!response?.ok) throw new Unavailable("the gateway is unreachable; try again in a moment");
  }
  async function startSession(name, password) {
    useGatewayAt(location.host);
    try {
      return await post("log-in", void 0, { "Hyps-Login": asHeader({ name, password }) });
    } catch (error) {
      if (error instanceof NoGateway) await checkServer();
      if (error instanceof NoGateway || error instanceof NotFound) return void 0;
      throw error;
    }
  }
  async function claimLink(link) {
    useGatewayAt(location.host);
    try {
      return await post("log-in", void 0, { "Hyps-Login": asHeader({ link }) });
    } catch (error) {
      if (error instanceof NoGateway) await checkServer();
      throw error instanceof NoGateway ? new Error("no gateway replied; a link needs the gateway’s port, 32168 by default") : error;
    }
  }
  var endSession = (session) => post("log-out", void 0, { "Hyps-Login": asHeader({ session }) });
  var checkAccess = () => post("check");
  var perform = async (action, fields) => (await post(action, JSON.stringify(fields))).output;
  async function deploy(model, name, files, fast, preprocess) {
    const sorted = [...files].sort(([a4], [b]) => a4 < b ? -1 : 1);
    const body = new Blob(sorted.map(([, file]) => file));
    const { max_model_bytes: limit } = await checkAccess();
    if (body.size > limit) throw new Error(`the files exceed ${bytes(limit)}; use \`hyps deploy\`, or raise the gateway’s max_model_bytes`);
    const upload = { model, name, fast, preprocess, files: Object.fromEntries(sorted.map(([name2, file]) => [name2, file.size])) };
    return (await post("deploy", body, { "Hyps-Upload": asHeader(upload) })).output;
  }

  // src/leader.ts
  var Brokers = class {
    // by node
    /** A gateway relays a session to the leader, so the page need not move there. */
    constructor(first, isRelayed = false, current2 = first) {
      this.first = first;
      this.isRelayed = isRelayed;
      this.current = current2;
    }
    first;
    isRelayed;
    current;
    urls = /* @__PURE__ */ new Map();
    /** Takes the announcement of the current broker, and returns whether to move to the leader. */
    follow(control) {
      const { protocol, port } = new URL(this.first);
      this.urls = new Map(control.nodes.map((node) => [node.name, this.isRelayed || protocol === "wss:" ? `${protocol}//${node.host}:${port}` : `ws://${node.host}:${node.page_port}/?cluster=${control.cluster}`]));
      const leader = this.urls.get(control.leader);
      if (this.isRelayed || leader === void 0 || control.leader === control.node) return false;
      this.current = leader;
      return true;
    }
    /** Returns whether there is another broker to try after a lost connection. */
    next() {
      const all = [.../* @__PURE__ */ new Set([this.first, ...this.urls.values()])];
      this.current = all[(all.indexOf(this.current) + 1) % all.length] ?? this.first;
      return all.length > 1;
    }
  };

  // src/hub.ts
  var MOST_PACKET_BYTES = 4096;
  var PIECE_BYTES = 3500;
  var PATIENCE_MS = 5e3;
  var CONTROL_TOPIC = "hyps/hub/control";
  var RESULTS_TOPIC = "hyps/camera/+/result";
  var randomName = () => crypto.getRandomValues(new Uint32Array(2)).reduce((text, n2) => text + n2.toString(36), "");
  var newJobName = () => `page-${randomName()}`;
  var Hub = class {
    constructor(url, listener, user) {
      this.listener = listener;
      const name = user && /^[\w.-]+$/.test(user.name) ? user.name : `page-${randomName()}`;
      this.own = `hyps/c/${user?.session ? `hyps-${user.role}` : name}/${randomName()}`;
      this.options = {
        protocolVersion: 5,
        clientId: `hyps-page-${randomName()}`,
        reconnectPeriod: 500,
        resubscribe: false,
        connectTimeout: 5e3,
        keepalive: 10,
        properties: { maximumPacketSize: MOST_PACKET_BYTES },
        // A valid session needs no password. This wrong one keeps an ended session from becoming an anonymous client.
        ...user && { username: user.name, password: user.password ?? "none" },
        ...user?.session && { createWebsocket: (address, protocols) => new WebSocket(address, [...protocols, `session.${user.session}`]) }
      };
      this.brokers = new Brokers(url, Boolean(user?.session));
      this.client = this.connect();
    }
    listener;
    client;
    brokers;
    options;
    asked = /* @__PURE__ */ new Map();
    refusals = /* @__PURE__ */ new Map();
    own;
    // below it replies and answers come
    requests = 0;
    health = "";
    followsResults = false;
    isClosed = false;
    connect() {
      const client = mqtt.connect(this.brokers.current, { ...this.options });
      client.on("connect", () => this.subscribe());
      client.on("close", () => {
        if (client.disconnecting) return;
        this.listener.disconnected();
        if (this.brokers.next()) this.move(this.options.reconnectPeriod);
      });
      client.on("message", (topic, payload, packet) => this.hear(topic, payload, packet));
      client.on("error", (error) => {
        const code = "code" in error ? error.code : 0;
        if (code !== 134 && code !== 135) return;
        client.end(true);
        this.listener.refused();
      });
      return client;
    }
    /** Disconnects for good. */
    close() {
      this.isClosed = true;
      this.client.end(true);
      for (const { reject } of this.asked.values()) reject(new Error("the connection is closed"));
    }
    move(delayMs = 0) {
      this.client.end(true);
      setTimeout(() => this.isClosed || (this.client = this.connect()), delayMs);
    }
    subscribe() {
      const topics = [`${this.own}/+`, "hyps/status", "hyps/+/+/status", "hyps/camera/+/state", CONTROL_TOPIC];
      this.client.subscribe(topics, { qos: 1 }, () => this.listener.connected(new URL(this.brokers.current).host));
      this.followsResults = false;
    }
    followResults(wanted) {
      if (wanted === this.followsResults) return;
      this.followsResults = wanted;
      if (wanted) this.client.subscribe(RESULTS_TOPIC, { qos: 0 }, () => {
      });
      else this.client.unsubscribe(RESULTS_TOPIC);
    }
    hear(topic, payload, packet) {
      const correlation = packet.properties?.correlationData;
      const about = correlation ? new TextDecoder().decode(correlation) : "";
      if (topic === `${this.own}/reply`) return this.takePiece(about, payload, packet);
      if (topic === `${this.own}/answer`) {
        const answer = JSON.parse(new TextDecoder().decode(payload));
        if (answer.state === "refused") this.refusals.get(about)?.(answer.error);
        return;
      }
      if (topic === CONTROL_TOPIC) {
        const isElsewhere = this.brokers.follow(JSON.parse(new TextDecoder().decode(payload)));
        return isElsewhere ? this.move() : this.listener.changed();
      }
      if (topic.endsWith("/state")) return this.listener.camera(JSON.parse(new TextDecoder().decode(payload)));
      if (topic.endsWith("/result")) return this.listener.result(JSON.parse(new TextDecoder().decode(payload)));
      const [, service, id] = topic.split("/");
      const text = new TextDecoder().decode(payload);
      if (!service || !id) return this.takeStatus(text ? JSON.parse(text) : {});
      if (text) this.listener.status(service, id, text === "online");
      if (service === "hub" && text === "online") [...this.asked.values()].forEach(({ send }) => send());
      this.listener.changed();
    }
    // The status also changes with every job, which is no reason to poll early.
    takeStatus({ workers_online, workers_quarantined, models, voters }) {
      const health = JSON.stringify([workers_online, workers_quarantined, models, voters]);
      if (health !== this.health) this.listener.changed();
      this.health = health;
    }
    takePiece(about, piece, packet) {
      const asked = this.asked.get(about);
      const left = Number(packet.properties?.userProperties?.["left"] ?? 0);
      if (!asked || asked.left >= 0 && left >= asked.left) return;
      if (asked.left >= 0 && left !== asked.left - 1) return;
      asked.left = left;
      asked.pieces.push(piece);
      if (left > 0) return;
      this.asked.delete(about);
      const decoder = new TextDecoder();
      const text = asked.pieces.map((bytes2) => decoder.decode(bytes2, { stream: true })).join("") + decoder.decode();
      const reply = JSON.parse(text);
      if (reply.error && reply.kind) return asked.reject(new Error(reply.error, { cause: reply.kind }));
      asked.resolve(reply);
    }
    /** The broker lets only operators publish on this topic. */
    askAsOperator(what, name) {
      return this.ask(what, { name }, this.own.replace(/[^/]+$/, "query/out"));
    }
    ask(what, more = {}, topic = "hyps/query") {
      const about = String(++this.requests);
      return new Promise((resolve, reject) => {
        const end = (reason) => {
          if (this.asked.delete(about)) reject(new Error(reason));
        };
        const send = () => {
          this.asked.delete(about);
          this.ask(what, more, topic).then(resolve, reject);
        };
        this.asked.set(about, { pieces: [], left: -1, resolve: (reply) => resolve(reply), reject, send });
        setTimeout(() => end("the hub is not responding"), PATIENCE_MS);
        const query = JSON.stringify({ what, ...more, piece_bytes: PIECE_BYTES });
        const properties = { responseTopic: `${this.own}/reply`, correlationData: new TextEncoder().encode(about) };
        this.client.publish(topic, query, { qos: 1, properties }, (error) => {
          if (error) end(`the broker does not let this user ${topic === "hyps/query" ? "query the hub" : "act as an operator"}: ${error.message}`);
        });
      });
    }
    // The job's result may be large, so the page asks for it.
    send(job, model, picture, name, keepsOutputs, refused) {
      this.refusals.set(job, refused);
      const properties = {
        responseTopic: `${this.own}/answer`,
        correlationData: new TextEncoder().encode(job),
        userProperties: { "job-id": job, name, keep: "all", ...keepsOutputs && { outputs: "keep" } }
      };
      this.client.publish(`hyps/${model}/input`, picture, { qos: 1, properties }, (error) => {
        if (error) refused(`the broker does not let this user send images: ${error.message}`);
      });
    }
  };

  // src/moves.ts
  function movesBetween(before, after, at) {
    const keyOf2 = ({ plan, partition, worker }) => `${plan}/${partition}/${worker}`;
    const [old, current2] = [new Set(before.map(keyOf2)), new Set(after.map(keyOf2))];
    return before.filter((copy) => copy.worker && !current2.has(keyOf2(copy))).map(({ plan, partition, worker }) => ({ plan, partition, from: worker, to: after.find((copy) => copy.plan === plan && copy.partition === partition && !old.has(keyOf2(copy)))?.worker, at }));
  }

  // src/address.ts
  var VIEWS = ["cluster", "cameras", "visits"];
  var MAX_UNIX_MS = 864e13;
  var numberIn = (text) => /^\d+$/.test(text ?? "") && Number(text) <= MAX_UNIX_MS && Number(text) || void 0;
  function placeOf({ search, hash }) {
    const query = new URLSearchParams(search);
    const text = (key) => query.get(key) || void 0;
    const [kind, name] = hash.slice(1).split("/");
    return {
      view: kind === "job" ? "cluster" : kind === "visit" ? "visits" : VIEWS.find((view) => view === kind),
      job: kind === "job" && name ? name : void 0,
      visit: kind === "visit" ? numberIn(name) : void 0,
      model: text("model"),
      showsHour: text("chart") === "hour",
      filter: {
        name: text("camera"),
        label: text("label"),
        state: text("state") === "rejected" ? "rejected" : void 0,
        since_unix_ms: numberIn(text("from")),
        until_unix_ms: numberIn(text("until")),
        pages: (text("before") ?? "").split("-").flatMap((page) => numberIn(page) ?? [])
      }
    };
  }
  function addressOf({ view, job, visit, model, showsHour, filter }) {
    const choices = {
      model,
      chart: showsHour && "hour",
      camera: filter.name,
      label: filter.label,
      state: filter.state,
      from: filter.since_unix_ms,
      until: filter.until_unix_ms,
      before: filter.pages.join("-")
    };
    const query = new URLSearchParams(Object.entries(choices).flatMap(([key, value]) => value ? [[key, String(value)]] : [])).toString();
    const fragment = job ? `job/${job}` : visit ? `visit/${visit}` : view;
    return `${query && `?${query}`}${fragment ? `#${fragment}` : ""}`;
  }

  // src/tracks.ts
  var MAX_RESULTS = 200;
  var MAX_FOLLOWED_FPS = 60;
  var Tracks = class {
    byJob = /* @__PURE__ */ new Map();
    add({ job, detections }, shown) {
      if (!detections) return;
      this.byJob.delete(job);
      this.byJob.set(job, detections);
      for (const oldest of this.byJob.keys()) {
        if (this.byJob.size <= MAX_RESULTS) break;
        if (!shown.some((answer) => answer.job === oldest)) this.byJob.delete(oldest);
      }
    }
    of(answer) {
      const detections = this.byJob.get(answer.job);
      return detections && { ...answer, detections };
    }
  };

  // src/store.ts
  var state = {
    connection: "connecting",
    problem: "",
    at: 0,
    changedAt: 0,
    gone: /* @__PURE__ */ new Set(),
    isSilent: false,
    incidents: [],
    resultsPerSecond: [],
    moves: [],
    plans: /* @__PURE__ */ new Map(),
    place: { filter: { pages: [] } },
    arrivals: 0,
    photos: [],
    failures: [],
    verdicts: [],
    pictures: /* @__PURE__ */ new Map(),
    reports: /* @__PURE__ */ new Map(),
    latest: [],
    recent: [],
    tracks: new Tracks(),
    removed: /* @__PURE__ */ new Map(),
    eventPictures: /* @__PURE__ */ new Map()
  };
  var draw = () => {
  };
  var isDrawing = false;
  var onChange = (listener) => void (draw = listener);
  function change(news = {}) {
    Object.assign(state, news);
    if (isDrawing) return;
    isDrawing = true;
    requestAnimationFrame(() => {
      isDrawing = false;
      draw();
    });
  }

  // src/polling.ts
  var HIDDEN_MS = 5e3;
  var hub;
  var useHub = (next) => void (hub = next);
  var runs = /* @__PURE__ */ new Map();
  var pollNow = (poll) => poll ? runs.get(poll)?.() : runs.forEach((run) => run());
  function repeat(poll, pauseMs) {
    let timer;
    let isRunning = false;
    let again = false;
    const run = async () => {
      clearTimeout(timer);
      again = isRunning;
      if (isRunning) return;
      isRunning = true;
      const asked = hub;
      if (state.connection === "connected") await poll().catch((error) => asked.isClosed || change({ problem: error.message }));
      isRunning = false;
      const ms = typeof pauseMs === "number" ? pauseMs : pauseMs();
      timer = setTimeout(run, again ? 0 : Math.max(ms, document.hidden ? HIDDEN_MS : 0));
    };
    runs.set(poll, run);
    run();
  }

  // src/navigation.ts
  function followAddress(isTyped = false) {
    const former = state.place;
    const read = placeOf(location);
    const keepsFilter = JSON.stringify(read.filter) === JSON.stringify(former.filter);
    const place = { ...read, view: read.view ?? former.view, filter: keepsFilter ? former.filter : read.filter };
    if (!keepsFilter) change({ visitPage: void 0, arrivals: state.arrivals + (isTyped ? 0 : 1) });
    if (place.filter.since_unix_ms !== former.filter.since_unix_ms || place.filter.until_unix_ms !== former.filter.until_unix_ms) change({ counts: void 0 });
    if (place.job !== former.job) change({ opened: place.job ? { job: place.job } : void 0 });
    if (place.visit !== former.visit) change({ visit: state.visitPage?.visits.find(({ sequence }) => sequence === place.visit) });
    if (place.view !== former.view || place.job || place.visit) change({ form: void 0 });
    if (place.view && place.view !== "cluster") change({ showsCameraTabs: true });
    change({ place });
    pollNow();
  }
  function go(step, how = "step") {
    const address = location.pathname + addressOf({ ...state.place, ...step });
    const isNew = address !== location.pathname + location.search + location.hash;
    history[how === "step" && isNew ? "pushState" : "replaceState"](null, "", address);
    followAddress(how === "typing");
  }

  // src/sources.ts
  var MAX_SOURCES = 24;
  var SILENT_MS = 5e3;
  var FORGET_MS = 6e4;
  var IDLE_MS = 1e4;
  var keyOf = ({ model, source }) => `${model}/${source}`;
  var pictureKeyOf = ({ model, name }) => keyOf({ model, source: name });
  var hasSameView = (before, after) => after.enabled !== false && before.url === after.url && before.rotation === after.rotation;
  var LIMITS = { workers: "the workers", decoding: "video decoding", hub: "the hub’s processor", link: "the hub’s network link" };
  function ratesOf({ asked_fps, computed_fps = 0, reused_fps = 0, limited_by = "" }) {
    if (!asked_fps) return "";
    const limit = LIMITS[limited_by] ? `; limited by ${LIMITS[limited_by]}` : "";
    return `${asked_fps.toFixed(1)} fps asked for, ${computed_fps.toFixed(1)} computed, ${reused_fps.toFixed(1)} reused${limit}`;
  }
  function latestPerSource(jobs) {
    const oldestFirst = jobs.filter((job) => job.source && job.state === "done").sort((a4, b) => a4.finished_unix_ms - b.finished_unix_ms);
    return [...new Map(oldestFirst.map((job) => [keyOf(job), job])).values()].sort((a4, b) => b.finished_unix_ms - a4.finished_unix_ms).slice(0, MAX_SOURCES);
  }
  function plainSource(job, recent, hubUnixMs) {
    const key = keyOf(job);
    const times = recent.filter((other) => keyOf(other) === key).map((other) => other.finished_unix_ms).slice(0, 20);
    const interval = times.length > 1 ? (Math.max(...times) - Math.min(...times)) / (times.length - 1) : 0;
    const ageMs = Math.max(0, hubUnixMs - job.finished_unix_ms);
    const isIdle = ageMs > Math.max(IDLE_MS, 3 * interval);
    return { key, name: job.source ?? "", model: job.model, health: isIdle ? "idle" : "online", ageMs, fps: interval && !isIdle ? 1e3 / interval : void 0 };
  }
  function sourcesOf(plain, reports, now) {
    const managed = reports.filter(({ at }) => now - at < FORGET_MS).map(({ camera, at }) => {
      const { name, display_name, model, age_ms, measured_fps } = camera;
      const isSilent = now - at > SILENT_MS;
      return {
        key: keyOf({ model, source: name }),
        name: display_name || name,
        model,
        camera,
        health: isSilent ? "silent" : camera.state,
        fps: isSilent ? void 0 : measured_fps,
        ageMs: age_ms !== void 0 && isSilent ? age_ms + now - at : age_ms
      };
    });
    const others = plain.filter(({ key }) => !managed.some((source) => source.key === key));
    return [managed, others].flatMap((sources) => sources.sort((a4, b) => a4.name.localeCompare(b.name)));
  }
  var cameraName = ({ reports }, name) => reports.get(name)?.camera.display_name || name;

  // src/poll_cluster.ts
  var MOVES_MS = 6e4;
  var MAX_INCIDENTS = 100;
  var RECENT_JOBS = 100;
  var noteSources = (jobs) => change({ latest: latestPerSource([...state.latest, ...jobs.filter((job) => !job.from_gateway)]) });
  async function lookAtRecentJobs() {
    const { jobs } = await hub.ask("jobs", { state: "done", most: RECENT_JOBS });
    change({ recent: jobs });
    noteSources(jobs);
  }
  var askForIncidents = () => hub.ask("incidents").then(({ incidents }) => incidents, () => state.incidents);
  async function withOlder(latest) {
    const oldest = latest.at(-1);
    const index = state.incidents.findIndex(({ unix_ms, text }) => unix_ms === oldest?.unix_ms && text === oldest.text);
    return !oldest ? [] : index < 0 ? askForIncidents() : [...latest, ...state.incidents.slice(index + 1)].slice(0, MAX_INCIDENTS);
  }
  async function lookAtCluster() {
    const overview = await hub.ask("overview").catch((error) => {
      change({ isSilent: true });
      throw error;
    });
    const { workers, models, partitions, status } = overview;
    const jobs = overview.jobs.sort((a4, b) => (b.finished_unix_ms ?? Infinity) - (a4.finished_unix_ms ?? Infinity) || 0);
    workers.sort((a4, b) => a4.id.localeCompare(b.id, "en", { numeric: true }));
    const cluster = { workers, models, copies: partitions, jobs, status };
    if (!state.cluster) await lookAtRecentJobs();
    noteSources(jobs);
    const incidents = await withOlder(overview.incidents);
    const now = performance.now();
    const moves = [...movesBetween(state.cluster?.copies ?? [], partitions, now), ...state.moves.filter(({ at }) => now - at < MOVES_MS)];
    if (!state.place.view) go({ view: status.cameras ? "cameras" : "cluster" }, "correction");
    const endedOf = (one) => one && one.jobs_done + one.jobs_failed;
    if (state.place.view === "cluster" && (state.isSilent || endedOf(status) !== endedOf(state.cluster?.status))) pollNow(lookAtHour);
    const previous = state.cluster && { workers: state.cluster.workers, copies: state.cluster.copies, at: state.at };
    change({ cluster, previous, at: now, gone: /* @__PURE__ */ new Set(), problem: "", isSilent: false, isHubDown: false });
    change({ incidents, moves, verdicts: overview.verdicts, resultsPerSecond: overview.results_per_second });
    for (const plan of state.plans.keys()) {
      if (!models.some((model) => model.plan === plan)) state.plans.delete(plan);
    }
    for (const { name, plan } of models) {
      if (!plan || state.plans.has(plan)) continue;
      const model = await hub.ask("model", { name });
      if (model.plan_json) state.plans.set(model.plan, model.plan_json.partitions);
      change();
    }
  }
  async function lookAtHour() {
    const { minutes } = await hub.ask("hour");
    change({ minutes });
  }

  // src/connection.ts
  var RETRY_MS = 1500;
  var isLoggingIn = false;
  var explanation;
  function explainRefusal() {
    explanation ??= checkAccess().catch(({ message }) => message.includes("dashboard_origins") && change({ problem: sentence(message) }));
  }
  var refusalOf = (user) => user?.session ? "Your session has ended. Log in again." : user ? "The broker refuses this name or password." : "";
  function connect(user, refusal = refusalOf(user)) {
    hub?.close();
    if (!user) change({ connection: "connecting" });
    const url = `${location.protocol === "https:" ? "wss" : "ws"}://${location.host}${location.pathname.replace(/[^/]*$/, "")}`;
    useHub(new Hub(url, {
      connected: (host) => {
        saveUser(user);
        if (user?.session) useGatewayAt(host);
        change({ connection: "connected", picturesAllowed: void 0 });
        pollNow();
      },
      disconnected: () => {
        if (state.connection === "connecting") explainRefusal();
        else if (state.connection !== "password") change({ connection: "lost", isSilent: true });
      },
      refused: () => {
        saveUser();
        change({ connection: "password", problem: refusal });
      },
      result: (result) => {
        const shown = [...state.pictures.values()];
        state.tracks.add(result, shown);
        if (shown.some(({ job }) => job === result.job)) change();
      },
      camera: (camera) => {
        if (state.removed.has(camera.name) && state.removed.get(camera.name) === camera.revision) return;
        state.removed.delete(camera.name);
        if (!hasSameView(state.reports.get(camera.name)?.camera ?? camera, camera)) state.pictures.delete(pictureKeyOf(camera));
        state.reports.set(camera.name, { camera, at: performance.now() });
      },
      status: (service, id, online) => {
        if (service === "worker" && !online) change({ gone: /* @__PURE__ */ new Set([...state.gone, id]) });
        if (service === "hub") change(online ? { isHubDown: false, picturesAllowed: void 0 } : { isHubDown: true, isSilent: true });
      },
      changed: () => {
        state.changedAt = performance.now();
        pollNow(lookAtCluster);
      }
    }, user));
  }
  async function logIn(name, password) {
    if (isLoggingIn) return;
    isLoggingIn = true;
    change({ problem: "" });
    try {
      const session = await startSession(name, password);
      if (session?.session) rememberSession(session.session);
      connect({ name, ...session ?? { password } });
    } catch (error) {
      const problem = sentence(error.message);
      if (error instanceof Unavailable) change({ problem });
      else connect({ name, password }, problem);
    }
    isLoggingIn = false;
  }
  async function logInWith(link) {
    hub?.close();
    change({ connection: "connecting", problem: "" });
    try {
      const user = await claimLink(link);
      saveUser(user);
      connect(user);
    } catch (error) {
      const problem = sentence(error.message);
      if (error instanceof Unavailable) {
        change({ problem });
        setTimeout(logInWith, RETRY_MS, link);
      } else if (savedUser()) {
        connect(savedUser(), problem);
      } else {
        change({ connection: "password", problem });
      }
    }
  }
  function takeLink() {
    const link = location.hash.match(/^#login=(.*)$/)?.[1];
    if (link === void 0) return false;
    history.replaceState(null, "", location.pathname + location.search + (state.place.view ? `#${state.place.view}` : ""));
    logInWith(link);
    return true;
  }
  function leave() {
    hub.close();
    saveUser();
    location.reload();
  }
  async function logOut() {
    await Promise.allSettled(takeSessions().map(endSession));
    saveUser();
    logOutOtherTabs();
    leave();
  }

  // node_modules/preact/hooks/dist/hooks.mjs
  var t2;
  var r2;
  var u2;
  var o2 = Object.is;
  var i2 = 0;
  var f2 = [];
  var c2 = [];
  var e2 = n;
  var a2 = e2.__r;
  var v2 = e2.diffed;
  var l2 = e2.__c;
  var h2 = e2.unmount;
  function m2(n2) {
    var u3 = t2++;
    e2.__h && e2.__h(r2, u3, i2 || n2), i2 = 0;
    var o4 = r2.__H || (r2.__H = { __: [], __h: [] });
    return o4.__[u3] || (o4.__[u3] = {});
  }
  function s2(n2) {
    return i2 = 1, p2(D2, n2);
  }
  function p2(n2, t3, u3) {
    var i3, f4 = m2(2);
    return f4.t = n2, f4.__c || (f4.__ = [u3 ? u3(t3) : D2(void 0, t3), function(n3) {
      var t4 = (f4.__N || f4.__)[0], r3 = f4.t(t4, n3);
      o2(t4, r3) || (f4.__N = [r3, f4.__[1]], f4.__c.setState({}));
    }], f4.__c = r2, r2.__f || (r2.__f = true, r2.shouldComponentUpdate = (i3 = r2.shouldComponentUpdate, function(n3, t4, r3) {
      var u4 = this.__H;
      if (!u4) return true;
      var f5 = false, c3 = this.props != n3;
      if (u4.__.some(function(n4) {
        n4.__N && (f5 = true, o2(n4.__[0], n4.__N[0]) || (c3 = true));
      }), i3) {
        var e3 = i3.call(this, n3, t4, r3);
        return f5 ? e3 || c3 : e3;
      }
      return !f5 || c3;
    }))), f4.__;
  }
  function y2(n2, t3) {
    var u3 = m2(3);
    !e2.__s && C2(u3.__H, t3) && (u3.__P = true, u3.__ = n2, u3.u = t3, r2.__H.__h.push(u3));
  }
  function d2(n2, t3) {
    var u3 = m2(4);
    !e2.__s && C2(u3.__H, t3) && (u3.__P = false, u3.__ = n2, u3.u = t3, r2.__h.push(u3));
  }
  function _2(n2) {
    return i2 = 5, A2(function() {
      return { current: n2 };
    }, []);
  }
  function A2(n2, t3) {
    var r3 = m2(7);
    return C2(r3.__H, t3) && (r3.__ = n2(), r3.__H = t3), r3.__;
  }
  function T2(n2) {
    var t3 = r2.context[n2.__c], u3 = m2(9);
    return u3.c = n2, t3 ? (null == u3.__ && (u3.__ = true, t3.sub(r2)), t3.props.value) : n2.__;
  }
  function x2(n2) {
    for (var t3, r3 = [], u3 = function() {
      try {
        z2(t3);
      } catch (u4) {
        n2 ? e2.__e(u4, { __: (t3 = t3.__P) && t3.__v }) : (t3.__c = function() {
          throw u4;
        }, r3.push(t3));
      }
    }; t3 = c2.shift(); ) u3();
    c2 = r3;
  }
  function O2() {
    var n2;
    do {
      for (x2(1); n2 = f2.shift(); ) {
        var t3 = n2.__H;
        if (n2.__P && t3) try {
          t3.__h.some(z2), t3.__h.some(B2), t3.__h = [];
        } catch (r3) {
          t3.__h = [], e2.__e(r3, n2.__v);
        }
      }
    } while (c2.length);
  }
  e2.__k = x2, e2.__r = function(n2) {
    a2 && a2(n2);
    var u3 = n2.__c, o4 = u3.__H;
    o4 && (r2 == u3 ? u3.__h = [] : (o4.__h.some(z2), o4.__h.some(B2)), o4.__h = [], o4.__.some(function(n3) {
      n3.__N && (n3.__ = n3.__N), n3.u = n3.__N = void 0;
    })), r2 = u3, t2 = 0;
  }, e2.diffed = function(n2) {
    v2 && v2(n2);
    var t3 = n2.__c;
    t3 && t3.__H && (t3.__H.__h.length && k(f2.push(t3)), t3.__H.__.some(function(n3) {
      n3.u && (n3.__H = n3.u);
    })), r2 = null;
  }, e2.__c = function(n2, t3) {
    t3.some(function(n3) {
      try {
        n3.__h.some(z2), n3.__h = n3.__h.filter(function(n4) {
          return !n4.__ || B2(n4);
        });
      } catch (t4) {
        n3.__h = [function() {
          throw t4;
        }];
      }
    }), l2 && l2(n2, t3);
  }, e2.unmount = function(n2) {
    h2 && h2(n2);
    var t3, r3, u3 = n2.__c;
    u3 && u3.__H && (u3.__H.__.some(function(u4) {
      try {
        if (u4.__P && u4.__c) {
          if (void 0 === r3) {
            for (r3 = n2.__; r3 && (!r3.__c || !r3.__c.__P); ) r3 = r3.__;
            r3 = r3 && r3.__c;
          }
          u4.__P = r3, k(c2.push(u4));
        } else z2(u4);
      } catch (n3) {
        t3 = n3;
      }
    }), u3.__H = void 0, t3 && e2.__e(t3, u3.__v));
  };
  var P2 = "function" == typeof requestAnimationFrame;
  function g2(n2) {
    var t3 = function() {
      clearTimeout(r3), P2 && cancelAnimationFrame(u3), setTimeout(n2);
    }, r3 = setTimeout(t3, 35), u3 = P2 && requestAnimationFrame(t3);
  }
  function k(n2) {
    1 != n2 && u2 == e2.requestAnimationFrame || ((u2 = e2.requestAnimationFrame) || g2)(O2);
  }
  function z2(n2) {
    var t3 = n2.__c;
    "function" == typeof t3 && (n2.__c = void 0, t3());
  }
  function B2(n2) {
    n2.__c = n2.__();
  }
  function C2(n2, t3) {
    return !n2 || n2.length != t3.length || t3.some(function(t4, r3) {
      return !o2(t4, n2[r3]);
    });
  }
  function D2(n2, t3) {
    return "function" == typeof t3 ? t3(n2) : t3;
  }

  // src/dropped.ts
  var isPhoto = (file) => file.type.startsWith("image/") || /\.(hei[cf]|tiff?|webp|p[bgpn]m)$/i.test(file.name);
  var droppedFile = (file) => ({ name: file.name, file });
  async function entriesOf(folder) {
    const reader = folder.createReader();
    const entries = [];
    for (; ; ) {
      const some = await new Promise((resolve, reject) => reader.readEntries(resolve, reject));
      if (some.length === 0) return entries.sort((a4, b) => a4.name.localeCompare(b.name, "en", { numeric: true }));
      entries.push(...some);
    }
  }
  async function photosIn(entry) {
    const name = entry.fullPath.slice(1);
    try {
      if (entry.isDirectory) {
        const visible = (await entriesOf(entry)).filter((one) => !one.name.startsWith("."));
        return (await Promise.all(visible.map(photosIn))).flat();
      }
      const file = await new Promise((resolve, reject) => entry.file(resolve, reject));
      return isPhoto(file) ? [{ name, file }] : [];
    } catch {
      return [{ name, problem: `The browser cannot read ${name}.` }];
    }
  }
  async function photosOf(transfer) {
    const found = [...transfer.items].map(async (item) => {
      const [entry, file] = [item.webkitGetAsEntry(), item.getAsFile()];
      if (!entry?.isDirectory) return file ? [droppedFile(file)] : [];
      const photos = await photosIn(entry);
      return photos.length > 0 ? photos : [{ name: entry.name, problem: `The folder ${entry.name} has no photos.` }];
    });
    return (await Promise.all(found)).flat();
  }
  var MAX_SENT_BYTES = 16 * 2 ** 20;
  var MAX_SHRUNK_SIDE = 4096;
  async function shrink(file) {
    const photo = await createImageBitmap(file);
    const scale = Math.min(1, MAX_SHRUNK_SIDE / Math.max(photo.width, photo.height));
    const canvas = new OffscreenCanvas(Math.ceil(photo.width * scale), Math.ceil(photo.height * scale));
    const context = Object.assign(canvas.getContext("2d"), { fillStyle: "white", imageSmoothingQuality: "high" });
    context.fillRect(0, 0, canvas.width, canvas.height);
    context.drawImage(photo, 0, 0, canvas.width, canvas.height);
    photo.close();
    return canvas.convertToBlob({ type: "image/jpeg", quality: 0.9 });
  }
  async function bytesToSend(file, name) {
    const fitting = file.size <= MAX_SENT_BYTES ? file : await shrink(file).catch(() => file);
    if (fitting.size > MAX_SENT_BYTES) throw new Error(`${name} exceeds ${bytes(MAX_SENT_BYTES)}, and this browser cannot shrink it. Save it as a JPEG.`);
    return fitting.arrayBuffer().catch(() => Promise.reject(new Error(`The browser cannot read ${name}.`)));
  }
  var canDraw = (src) => Object.assign(new Image(), { src }).decode().then(() => true, () => false);
  var blankPicture = ({ width, height }) => `data:image/svg+xml,${encodeURIComponent(`<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" style="background:#555"/>`)}`;

  // src/results.ts
  var quoted = (text) => text ? `“${text}”` : "no text";
  function resultText({ detections, segments, top: top2, text, embedding, summary, possibly_cut }) {
    if (summary !== void 0) return summary || "too large to keep";
    if (text !== void 0) return quoted(text);
    if (embedding) return `embedding of ${plural(embedding.length, "value")}`;
    const found = detections ?? segments ?? top2?.slice(0, 1);
    return found && (found.map(objectText).join(", ") || "nothing found") + (possibly_cut ? ", and possibly more" : "");
  }
  var thenText = ({ then = {} }) => Object.entries(then).map(([model, result]) => `${model}: ${resultText(result) ?? "tensors"}`).join("; ");
  var objectText = (found) => `${finding(found)}${thenText(found) && ` (${thenText(found)})`}`;
  function captionOf(found) {
    const added = Object.values(found.then ?? {}).map(({ top: top2, text }) => text ?? (top2?.[0] && nameOf(top2[0])));
    return [nameOf(found), ...added].filter(Boolean).join(" · ");
  }
  var nestedBoxes = ({ then = {} }) => Object.values(then).flatMap(({ detections = [] }) => detections).flatMap((inner) => [inner, ...nestedBoxes(inner)]);
  var cropNotices = ({ crops = {} }) => Object.entries(crops).filter(([, { omitted }]) => omitted > 0).map(([model, { limit, omitted }]) => `${model} skipped ${plural(omitted, "object")}, because its limit is ${plural(limit, "crop")} per image.`);

  // node_modules/preact/jsx-runtime/dist/jsxRuntime.mjs
  var f3 = /* @__PURE__ */ Symbol.for("pv");
  var o3 = 0;
  function a3(t3, e3, n2, u3, a4, i3) {
    e3 || (e3 = {});
    var c3, l3, p3 = e3;
    if ("ref" in p3 && "function" != typeof t3) for (l3 in p3 = {}, e3) "ref" == l3 ? c3 = e3[l3] : p3[l3] = e3[l3];
    var s3 = { type: t3, props: p3, key: n2, ref: c3, __k: null, __: null, __b: 0, __e: null, __c: null, constructor: f3, __v: --o3, __i: -1, __u: 0 };
    return (a4 || i3) && (s3.__source = a4, s3.__self = i3), n.vnode && n.vnode(s3), s3;
  }

  // src/overlay.tsx
  var MAX_OUTLINED = 300;
  var MAX_DETAILED = 20;
  var LIMBS = [[0, 1], [0, 2], [1, 3], [2, 4], [5, 6], [5, 7], [7, 9], [6, 8], [8, 10], [5, 11], [6, 12], [11, 12], [11, 13], [13, 15], [12, 14], [14, 16]];
  var colourOf = ({ id, track }) => `hsl(${(50 + (track ?? id) * 137) % 360} 100% 72%)`;
  function stripesOf({ box: [x1, y1, x22, y22], width, height, runs: runs2 }) {
    const [across, down] = [(x22 - x1) / width, (y22 - y1) / height];
    const stripes = [];
    let at = 0;
    for (const [i3, run] of runs2.entries()) {
      const end = Math.min(at + run, width * height);
      while (i3 % 2 === 1 && at < end) {
        const length = Math.min(end - at, width - at % width);
        stripes.push({ x: x1 + at % width * across, y: y1 + Math.floor(at / width) * down, w: length * across, h: down });
        at += length;
      }
      at = end;
    }
    return stripes;
  }
  function Outline({ found: { box, centre, size, radians = 0 } }) {
    if (!centre || !size) return box ? /* @__PURE__ */ a3("rect", { x: box[0], y: box[1], width: box[2] - box[0], height: box[3] - box[1] }) : null;
    const transform = `translate(${centre.join()}) rotate(${radians * 180 / Math.PI})`;
    return /* @__PURE__ */ a3("rect", { x: -size[0] / 2, y: -size[1] / 2, width: size[0], height: size[1], transform });
  }
  function Keypoints({ found: { keypoints = [] }, radius }) {
    const points = keypoints.map(([x3, y3, confidence = 1]) => confidence >= 0.5 ? { x: x3, y: y3 } : null);
    const limbs = points.length === 17 ? LIMBS.map((ends) => ends.map((i3) => points[i3])) : [];
    return /* @__PURE__ */ a3($, { children: [
      limbs.map(([a4, b]) => a4 && b && /* @__PURE__ */ a3("line", { x1: a4.x, y1: a4.y, x2: b.x, y2: b.y })),
      points.map((point) => point && /* @__PURE__ */ a3("circle", { cx: point.x, cy: point.y, r: radius }))
    ] });
  }
  function labelsOf(findings, width, height, size) {
    const labels = [];
    for (const found of findings) {
      const widest = found.mask && stripesOf(found.mask).sort((a4, b) => b.w - a4.w)[0];
      const [left, top2] = found.box ?? [widest?.x ?? 0, (widest?.y ?? 0) + size];
      const length = 0.7 * size * captionOf(found).length;
      const x3 = Math.max(0, Math.min(left, width - length));
      const y3 = [0, 1, 2, -1, 3].map((lines) => Math.max(size, Math.min(top2 + lines * 1.1 * size, height))).find((row) => !labels.some((other) => Math.abs(other.y - row) < size && x3 < other.x + other.length && other.x < x3 + length));
      if (y3 !== void 0) labels.push({ x: x3, y: y3, length, found });
    }
    return labels;
  }
  function Overlay({ answer, camera, path = [] }) {
    if (!answer.picture) return null;
    const { width, height } = answer.picture;
    const objects = (answer.detections ?? answer.segments ?? []).flatMap((found) => [found, ...nestedBoxes(found)]);
    const findings = objects.slice(0, MAX_DETAILED);
    const size = width / 24;
    const inPixels = (points) => points.map(([x3, y3]) => `${x3 * width},${y3 * height}`).join(" ");
    return /* @__PURE__ */ a3("svg", { viewBox: `0 0 ${width} ${height}`, "aria-hidden": "true", children: [
      Object.entries(camera?.zones ?? {}).map(([name, points]) => /* @__PURE__ */ a3("polygon", { class: "zone", points: inPixels(points), children: /* @__PURE__ */ a3("title", { children: name }) })),
      Object.entries(camera?.masks ?? {}).map(([name, points]) => /* @__PURE__ */ a3("polygon", { class: "mask", points: inPixels(points), children: /* @__PURE__ */ a3("title", { children: name }) })),
      Object.entries(camera?.lines ?? {}).map(([name, points]) => /* @__PURE__ */ a3("polyline", { class: "line", points: inPixels(points), children: /* @__PURE__ */ a3("title", { children: name }) })),
      path.length > 1 && /* @__PURE__ */ a3("g", { class: "path", children: [
        /* @__PURE__ */ a3("polyline", { points: path.join(" ") }),
        /* @__PURE__ */ a3("circle", { cx: path.at(-1)?.[0], cy: path.at(-1)?.[1], r: size / 4 })
      ] }),
      objects.slice(MAX_DETAILED, MAX_OUTLINED).map((found) => /* @__PURE__ */ a3("g", { style: { color: colourOf(found) }, children: /* @__PURE__ */ a3(Outline, { found }) })),
      findings.map((found, i3) => /* @__PURE__ */ a3("g", { style: { color: colourOf(found) }, children: [
        found.mask && /* @__PURE__ */ a3("path", { d: stripesOf(found.mask).map(({ x: x3, y: y3, w: w2, h: h3 }) => `M${x3} ${y3}h${w2}v${h3}h${-w2}z`).join("") }),
        /* @__PURE__ */ a3(Outline, { found }),
        /* @__PURE__ */ a3(Keypoints, { found, radius: size / 6 })
      ] }, i3)),
      labelsOf(findings, width, height, size).map(({ x: x3, y: y3, found }) => /* @__PURE__ */ a3("text", { x: x3, y: y3 - size / 5, "font-size": found.box ? Math.max(size / 2, Math.min(size, (found.box[3] - found.box[1]) / 2)) : size, style: { color: colourOf(found) }, children: captionOf(found) }))
    ] });
  }

  // src/waiting.ts
  function waitingText({ state: state2, model }, { workers, models, status }) {
    if (state2 !== "waiting" && state2 !== "running") return void 0;
    if (status.accelerators?.some((one) => one.model === model && one.state === "serving")) return void 0;
    if (workers.some(({ awaited }) => awaited)) return void 0;
    if (!workers.some(({ online }) => online)) return "Waiting: no worker is online";
    const own = models.find(({ name }) => name === model);
    return own?.available === false && own.problem ? `Waiting: ${own.problem}` : void 0;
  }

  // src/jobs.tsx
  var outcome = (job) => job.state === "failed" ? job.error?.replace("--preprocess", "“Preprocessing”") : resultText(job) ?? job.state;
  var CropNotices = ({ answer }) => /* @__PURE__ */ a3($, { children: cropNotices(answer ?? {}).map((notice) => /* @__PURE__ */ a3("p", { class: "warning", children: notice }, notice)) });
  function Outcome({ job }) {
    const objects = job.answer?.detections ?? [];
    const isList = objects.some(({ then }) => then);
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("p", { class: job.state === "failed" ? "bad" : "answer", children: isList ? plural(objects.length, "object") : outcome({ ...job, ...job.answer, state: job.state, error: job.error }) }),
      isList && /* @__PURE__ */ a3("ul", { class: "objects", tabIndex: 0, "aria-label": "Objects", children: objects.map((found, i3) => /* @__PURE__ */ a3("li", { children: objectText(found) }, i3)) }),
      /* @__PURE__ */ a3(CropNotices, { answer: job.answer })
    ] });
  }
  var MOST_SHOWN = 8;
  function Jobs({ state: state2, actions: actions2, cluster }) {
    const list2 = _2(null);
    const shown = _2([]);
    const latest = cluster.jobs.slice(0, MOST_SHOWN);
    const isHeld = shown.current.length > 0 && (state2.opened || list2.current?.querySelector(":focus-visible"));
    shown.current = isHeld ? shown.current.map((old) => latest.find(({ job }) => job === old.job) ?? old) : latest;
    if (shown.current.length === 0) return /* @__PURE__ */ a3("p", { class: "dim", children: cluster.status.jobs_done + cluster.status.jobs_failed > 0 ? "The hub keeps no job at present." : "No image has arrived yet." });
    return /* @__PURE__ */ a3("ul", { class: "jobs", ref: list2, children: shown.current.map((job) => /* @__PURE__ */ a3("li", { class: job.state, children: [
      /* @__PURE__ */ a3("button", { onClick: () => actions2.go({ job: job.job }), title: `Show the timeline; accepted at ${time(new Date(job.accepted_unix_ms))}`, children: job.name || cameraName(state2, job.source ?? "") || job.job }),
      /* @__PURE__ */ a3(
        "progress",
        {
          value: job.stored,
          max: Math.max(1, job.partitions),
          "aria-label": `${job.stored} of ${plural(job.partitions, "partition")} stored`
        }
      ),
      /* @__PURE__ */ a3("span", { class: "outcome", children: [
        job.recoveries > 0 && /* @__PURE__ */ a3("b", { children: "↻ recovered: " }),
        job.in_doubt && /* @__PURE__ */ a3("b", { class: "bad", children: "⚠ in doubt: " }),
        waitingText(job, cluster) ?? outcome(job)
      ] }),
      /* @__PURE__ */ a3("span", { class: "number", children: job.state === "done" ? duration(job.latency_ms) : "" })
    ] }, job.job)) });
  }
  function Framed({ src, answer, alt, camera, path }) {
    return /* @__PURE__ */ a3("span", { class: "framed", children: [
      /* @__PURE__ */ a3("img", { src, alt, onError: (event) => {
        event.currentTarget.hidden = true;
      }, onLoad: (event) => {
        event.currentTarget.hidden = false;
      } }),
      answer && /* @__PURE__ */ a3(Overlay, { answer, camera, path })
    ] });
  }

  // src/photo.tsx
  function Photo({ model, sent, hasArrived, waiting, actions: actions2 }) {
    const [isDragged, setDragged] = s2(false);
    const element = _2(null);
    y2(() => {
      const onDrag = (event) => {
        if (document.querySelector("dialog")) return;
        event.preventDefault();
        setDragged(event.type === "dragover");
        if (event.type === "drop" && event.dataTransfer) photosOf(event.dataTransfer).then((photos) => actions2.send(model, photos));
      };
      const listening = new AbortController();
      for (const type of ["dragover", "dragleave", "drop"]) addEventListener(type, onDrag, { signal: listening.signal });
      return () => listening.abort();
    }, [model]);
    y2(() => void (sent && element.current?.scrollIntoView({ block: "nearest" })), [sent?.job]);
    const job = sent?.whole && (hasArrived || sent.whole.state === "failed") ? sent.whole : void 0;
    return /* @__PURE__ */ a3("div", { ref: element, class: `photo ${sent ? "sent" : ""} ${isDragged ? "dragged" : ""}`, children: [
      !sent && /* @__PURE__ */ a3("p", { children: [
        /* @__PURE__ */ a3("b", { children: "Drop a photo here" }),
        " to follow it through the network."
      ] }),
      /* @__PURE__ */ a3("figure", { children: [
        sent?.url && /* @__PURE__ */ a3(Framed, { src: sent.url, answer: job?.answer, alt: "the dropped photo" }, sent.job),
        /* @__PURE__ */ a3("div", { role: "status", children: sent?.problem ? /* @__PURE__ */ a3("p", { class: "bad", children: sent.problem }) : job ? /* @__PURE__ */ a3(Outcome, { job }) : waiting && /* @__PURE__ */ a3("p", { class: "warning", children: waiting }) })
      ] }),
      /* @__PURE__ */ a3("p", { class: "buttons", children: [
        /* @__PURE__ */ a3("label", { class: sent ? "link" : "button", children: [
          sent ? "Another photo" : "Choose a photo",
          /* @__PURE__ */ a3(
            "input",
            {
              type: "file",
              accept: "image/*",
              multiple: true,
              onChange: ({ currentTarget: input }) => {
                actions2.send(model, [...input.files ?? []].map(droppedFile));
                input.value = "";
              }
            }
          )
        ] }),
        sent?.whole && /* @__PURE__ */ a3("button", { class: "link", onClick: () => actions2.go({ job: sent.job }), children: "Timeline" }),
        job?.state === "done" && /* @__PURE__ */ a3("span", { class: "dim", children: [
          "really took ",
          duration(job.latency_ms)
        ] })
      ] })
    ] });
  }
  var isFinished = ({ problem, whole }) => Boolean(problem) || ["done", "failed", "superseded"].includes(whole?.state ?? "");
  function Photos({ photos, shown, cluster, actions: actions2 }) {
    const failed = photos.filter(({ problem, whole }) => problem || whole?.state === "failed");
    return /* @__PURE__ */ a3("div", { class: "photos", children: [
      /* @__PURE__ */ a3("h3", { children: [
        photos.filter(isFinished).length,
        " of ",
        plural(photos.length, "photo"),
        " finished",
        failed.length > 0 && /* @__PURE__ */ a3("span", { class: "bad", children: [
          ", ",
          failed.length,
          " failed"
        ] })
      ] }),
      /* @__PURE__ */ a3("ul", { children: photos.map((photo) => {
        const { job, name, problem, whole } = photo;
        return /* @__PURE__ */ a3("li", { children: [
          /* @__PURE__ */ a3("button", { class: "link", "aria-pressed": photo === shown, onClick: () => actions2.follow(photo), children: name }),
          /* @__PURE__ */ a3("span", { class: failed.includes(photo) ? "bad" : "", children: problem ?? (whole ? waitingText(whole, cluster) ?? outcome({ ...whole, ...whole.answer, state: whole.state, error: whole.error }) : "waiting") })
        ] }, job);
      }) })
    ] });
  }
  var PicturesOff = ({ state: state2 }) => lacksSession(state2.cluster?.status.access) ? null : /* @__PURE__ */ a3("p", { class: "hint dim", children: [
    "Pictures are off. To turn them on, restart the cluster with ",
    /* @__PURE__ */ a3("code", { children: "HYPS_SHOW_PICTURES=true hyps up" }),
    " or with ",
    /* @__PURE__ */ a3("code", { children: "deploy/cluster.sh up --set hub.show_pictures=true …" }),
    ". With Compose, put ",
    /* @__PURE__ */ a3("code", { children: "SHOW_PICTURES=true" }),
    " into ",
    /* @__PURE__ */ a3("code", { children: "deploy/.env" }),
    ". With the package, put ",
    /* @__PURE__ */ a3("code", { children: "show_pictures: true" }),
    " into ",
    /* @__PURE__ */ a3("code", { children: "/etc/hyps/hub.yaml" }),
    ". Either file takes effect when you start the cluster again."
  ] });

  // src/poll_cameras.ts
  var THUMBNAILS_PER_POLL = 2;
  var THUMBNAIL_PIXELS = 640;
  async function lookAtPictures() {
    const isOpen = state.place.view === "cameras";
    if (!isOpen) hub.followResults(false);
    if (!isOpen && state.picturesAllowed) return;
    const reply = await hub.ask("pictures").catch((error) => error);
    if (reply instanceof Error) {
      if (reply.cause === "unsupported") change({ picturesAllowed: false, pictures: /* @__PURE__ */ new Map() });
      return;
    }
    noteSources(reply.pictures);
    if (!isOpen) return change({ picturesAllowed: true });
    const cameraFps = [...state.reports.values()].reduce((sum, { camera }) => sum + camera.measured_fps, 0);
    const isShown = !document.hidden;
    hub.followResults(isShown && cameraFps <= MAX_FOLLOWED_FPS);
    const order = [...state.pictures.keys()];
    const outdated = latestPerSource(reply.pictures).filter((job) => state.pictures.get(keyOf(job))?.job !== job.job).sort((a4, b) => order.indexOf(keyOf(a4)) - order.indexOf(keyOf(b)));
    let budget = isShown ? THUMBNAILS_PER_POLL : 0;
    for (const job of outdated) {
      if (budget === 0) break;
      const picture = await hub.ask("picture", { name: job.job, pixels: THUMBNAIL_PIXELS }).catch(() => null);
      if (!picture) continue;
      budget--;
      state.pictures.delete(keyOf(job));
      state.pictures.set(keyOf(job), picture);
    }
    for (const key of order) {
      const isOfCamera = [...state.reports.values()].some(({ camera }) => pictureKeyOf(camera) === key);
      if (!(isOfCamera ? reply.pictures : state.latest).some((job) => keyOf(job) === key)) state.pictures.delete(key);
    }
    change({ picturesAllowed: true });
  }
  async function lookAtCameras() {
    const known = [...state.reports.keys()];
    if (known.length === 0 && state.place.view !== "cameras") return;
    const reply = await hub.ask("cameras").catch((error) => error);
    if (reply instanceof Error) return change({ cameraNames: reply.cause ? known : state.cameraNames });
    const cameraNames = reply.cameras.map(({ name }) => name);
    for (const name of known.filter((one) => !cameraNames.includes(one))) dropCamera(name);
    change({ cameraNames });
  }
  function dropCamera(name) {
    const report = state.reports.get(name);
    if (report) state.pictures.delete(pictureKeyOf(report.camera));
    state.reports.delete(name);
    change({ cameraNames: state.cameraNames?.filter((other) => other !== name), showsCameraTabs: true });
  }

  // src/stages.ts
  function stagesOf(partitions) {
    const stages = [];
    const stageOf = /* @__PURE__ */ new Map();
    for (const partition of partitions) {
      const index = 1 + Math.max(-1, ...partition.inputs.map(({ name }) => stageOf.get(name) ?? -1));
      partition.outputs.forEach(({ name }) => stageOf.set(name, index));
      stages[index] = [...stages[index] ?? [], partition];
    }
    return stages;
  }
  var hasLayers = ({ kind }) => ["vertical", "horizontal", "tile"].includes(kind);
  var layersOf = (partitions) => [...new Set(partitions.filter(hasLayers).flatMap(({ layers }) => layers))];
  function shortName(layer, all) {
    const name = layer.replace(/^\/(.+)\/[^/]+$/, "$1");
    const prefixes = [...name.matchAll(/[./](?=\D)/g)].map(({ index }) => name.slice(0, index + 1));
    const isCommon = (prefix) => all.filter((other) => other.replace(/^\//, "").startsWith(prefix)).length > Math.max(1, all.length / 2);
    return name.slice(prefixes.findLast((prefix) => !/\d[./]$/.test(prefix) && isCommon(prefix))?.length);
  }
  var ROLES = { ingest: "decode", report: "result", join: "merge" };
  function labelOf(partition, all) {
    if (!hasLayers(partition) || partition.layers.length === 0) return ROLES[partition.kind] ?? partition.name;
    const [first, last] = [0, -1].map((end) => 1 + all.indexOf(partition.layers.at(end) ?? ""));
    return first === last ? `layer ${first}` : `layers ${first}–${last}`;
  }
  var hasFeatureMaps = ({ partitions, windows, then }) => partitions > 3 && !windows && !then;
  var areaOf = ({ shape }) => shape.slice(2).reduce((area, side) => area * side, 1);
  var featureMapOf = (partition) => hasLayers(partition) ? partition.outputs.filter(({ name }) => !name.startsWith("@")).sort((a4, b) => areaOf(b) - areaOf(a4))[0] : void 0;
  var shapeText = ({ shape }) => shape.length > 2 ? shape.slice(1).join("×") : `${shape.at(-1) ?? 1} values`;
  var elementBytes = (type) => Number(type.match(/\d+/)?.[0] ?? 8) / 8;
  var outputBytes = (stage) => stage.flatMap(({ outputs }) => outputs).reduce((sum, { type, shape }) => sum + shape.reduce((size, side) => size * side, elementBytes(type)), 0);

  // src/maps.tsx
  var MAPS_PER_STAGE = 4;
  var shadesOf = ({ pixels }) => new Set(atob(pixels)).size;
  var byDetail = (channels) => channels.toSorted((a4, b) => shadesOf(b) - shadesOf(a4));
  var missingMaps = (stages, { maps, checkpoints = [] }) => stages.flatMap((stage) => stage.slice(0, MAPS_PER_STAGE)).flatMap((partition) => featureMapOf(partition)?.name ?? []).filter((name) => !maps.has(name) && checkpoints.some(({ tensor, kept }) => kept && tensor === name));
  var channelsOf = (partition, sent) => sent.maps.get(featureMapOf(partition)?.name ?? "") ?? [];
  var colourOf2 = (shade) => [20 + shade ** 2 / 278, 24 + 0.85 * shade, 70 + 110 * Math.sin(shade / 81), 255];
  function Plane({ channel: { index, width, height, pixels } }) {
    const canvas = _2(null);
    d2(() => {
      const rgba = [...atob(pixels)].flatMap((byte) => colourOf2(byte.charCodeAt(0)));
      canvas.current?.getContext("2d")?.putImageData(new ImageData(new Uint8ClampedArray(rgba), width, height), 0, 0);
    }, [pixels, width, height]);
    return /* @__PURE__ */ a3("canvas", { ref: canvas, width, height, role: "img", "aria-label": `Channel ${index}`, title: `Channel ${index}` });
  }

  // src/poll_jobs.ts
  var PHOTOS_AT_ONCE = 4;
  var PICTURE_PIXELS = 640;
  async function fetchChannels(job, tensor) {
    const name = `${job}/${tensor}`;
    const reply = currentUser()?.session ? JSON.parse(await perform("channels", { name })) : await hub.askAsOperator("channels", name);
    return reply.channels;
  }
  async function sendPhoto(photo, file) {
    photo.unsent = void 0;
    const refuse = (problem) => {
      photo.problem = problem;
      change();
    };
    const bytes2 = await bytesToSend(file, photo.name).catch(({ message }) => refuse(message));
    const keepsMaps = photo === state.sent && state.cluster?.models.some((one) => one.name === photo.model && hasFeatureMaps(one));
    if (bytes2) hub.send(photo.job, photo.model, new Uint8Array(bytes2), file.name, Boolean(keepsMaps), refuse);
  }
  var photosUnderWay = () => state.photos.filter((photo) => !isFinished(photo)).filter((photo, i3) => i3 < PHOTOS_AT_ONCE || !photo.unsent);
  async function lookAtJobs() {
    for (const photo of photosUnderWay()) {
      if (photo.unsent) await sendPhoto(photo, photo.unsent);
    }
    for (const followed of [...photosUnderWay(), state.opened]) {
      if (!followed || isFinished(followed)) continue;
      try {
        const whole = await hub.ask("job", { name: followed.job });
        const isDrawn = followed === state.sent || followed === state.opened;
        Object.assign(followed, { whole }, isDrawn && await hub.ask("checkpoints", { name: followed.job }).catch(() => ({})));
      } catch (error) {
        if (error.cause && followed === state.opened) followed.problem = "The hub does not keep this job any more.";
      }
      change();
    }
  }
  async function lookAtMaps() {
    const { sent } = state;
    if (!sent || state.picturesAllowed === false) return;
    for (const tensor of missingMaps(stagesOf(state.plans.get(sent.whole?.plan ?? "") ?? []), sent)) {
      if (sent !== state.sent) return;
      const channels = await fetchChannels(sent.job, tensor).catch(({ message }) => {
        sent.mapsProblem = `A feature map cannot be drawn: ${message}.`;
        return [];
      });
      sent.maps.set(tensor, byDetail(channels));
      change();
    }
  }
  async function lookAtPhoto() {
    const { sent } = state;
    const size = sent?.whole?.answer?.picture;
    if (sent?.whole?.state !== "done" || sent.isDrawable) return;
    sent.isDrawable = true;
    if (await canDraw(sent.url)) return;
    const picture = await hub.ask("picture", { name: sent.job, pixels: PICTURE_PIXELS }).catch(() => void 0);
    URL.revokeObjectURL(sent.url);
    sent.url = picture ? `data:image/jpeg;base64,${picture.jpeg}` : size ? blankPicture(size) : "";
    change();
  }

  // src/actions.ts
  var actions = {
    go,
    logIn,
    logOut,
    fetchChannels,
    showLogin: () => {
      hub.close();
      change({ connection: "password", problem: "" });
    },
    // `hyps deploy` may derive another name than the file's.
    showAfter: async (deployment, name) => {
      const before = state.cluster?.models ?? [];
      const output = await deployment();
      const { models } = await hub.ask("models").catch(() => ({ models: [] }));
      const changed = models.filter((one) => !before.some((old) => old.name === one.name && old.revision === one.revision));
      go({ model: (models.find((one) => one.name === name) ?? changed[0])?.name ?? name }, "correction");
      return output;
    },
    send: (model, dropped) => {
      if (dropped.length === 0) return;
      const added = dropped.map(({ name, file, problem }) => ({ job: newJobName(), model, name, problem, unsent: file, url: file ? URL.createObjectURL(file) : "", maps: /* @__PURE__ */ new Map() }));
      for (const { url } of state.photos.filter(isFinished)) URL.revokeObjectURL(url);
      change({ photos: [...added, ...state.photos.filter((photo) => !isFinished(photo))], sent: added[0] });
      pollNow(lookAtJobs);
    },
    follow: (sent) => change({ sent }),
    fetchVersions: async (name) => (await hub.ask("model", { name })).versions ?? [],
    showCameraTabs: () => change({ showsCameraTabs: true }),
    showForm: (form) => change({ form }),
    setFailures: (failures) => change({ failures }),
    forget: ({ name, revision }) => {
      state.removed.set(name, revision);
      dropCamera(name);
    }
  };

  // src/filter.ts
  var GROUPS = new Map(Object.entries({
    person: "person,people,pedestrian",
    vehicle: "bicycle,car,motorcycle,motorbike,bus,truck,van",
    animal: "bird,cat,dog,horse,sheep,cow,elephant,bear,zebra,giraffe,deer,fox"
  }));
  var EDGE = 0.021;
  var MARGIN = 1e-6;
  var clamp = (fraction) => Math.min(Math.max(fraction, MARGIN), 1 - MARGIN);
  function encloses(polygon, [x3, y3]) {
    const crossings = polygon.filter(([bx, by], i3) => {
      const [ax, ay] = polygon.at(i3 - 1) ?? [bx, by];
      return ay > y3 !== by > y3 && x3 < ax + (bx - ax) * (y3 - ay) / (by - ay);
    });
    return crossings.length % 2 === 1;
  }
  var namesOf = ({ label, id }) => (label || String(id)).replace(/[A-Z]/g, (letter) => letter.toLowerCase()).split(",").map((name) => name.trim());
  function filtered(answer, { zones, thresholds, only, masks = {}, applies_to = {} }) {
    const { picture, top: top2, detections } = answer;
    const isAmong = (found, wanted) => !wanted || wanted.flatMap((name) => [name, ...GROUPS.get(name)?.split(",") ?? []]).some((name) => namesOf(found).includes(name));
    const counts = (found) => namesOf(found).every((name) => (found.probability ?? found.score ?? 0) >= (thresholds[name] ?? 0)) && isAmong(found, only);
    const labelsOf2 = new Map(Object.entries(applies_to).map(([shape, label]) => [shape, namesOf({ id: 0, label })]));
    const isIn = (polygons, found, lowest = 1, { box } = found) => box && picture && Object.entries(polygons).some(
      ([name, polygon]) => isAmong(found, labelsOf2.get(name)) && encloses(polygon, [clamp((box[0] + box[2]) / 2 / picture.width), clamp(Math.min(box[3] / picture.height, lowest))])
    );
    const isWatched = (found) => !isIn(masks, found) && (Object.keys(zones).length === 0 || isIn(zones, found) || isIn(zones, found, 1 - EDGE));
    return { ...answer, top: top2?.[0] && !counts(top2[0]) ? [] : top2, detections: detections?.filter((found) => counts(found) && isWatched(found)) };
  }

  // src/unknown.tsx
  var Unknown = ({ what, state: state2 }) => /* @__PURE__ */ a3("p", { class: "dim", children: state2.isSilent ? `The ${what} are not known while the hub is silent.` : "Asking the hub…" });

  // src/cameras.tsx
  var HEALTH = { online: "Live", starting: "Starting", failed: "Failed", off: "Off", idle: "Idle", silent: "Not reporting" };
  function Card({ source: { key, name, model, health, fps, ageMs, camera }, state: state2, actions: actions2 }) {
    const picture = health === "off" ? void 0 : state2.pictures.get(key);
    const answer = picture && camera ? state2.tracks.of(picture) ?? filtered(picture, camera) : picture;
    const rate = fps ? `${Number(fps.toPrecision(2))} fps` : health === "online" && "rate unknown";
    const age = health === "off" ? "" : ageMs === void 0 ? "no frames yet" : `last frame ${ageMs < 1e3 ? "< 1 s" : duration(ageMs)} ago`;
    const mute = camera?.mute ? "Unmute" : "Mute";
    const turn = camera?.enabled === false ? "Turn on" : "Turn off";
    return /* @__PURE__ */ a3("li", { class: `camera ${health}`, children: [
      picture && /* @__PURE__ */ a3(Framed, { src: `data:image/jpeg;base64,${picture.jpeg}`, answer, camera, alt: `the latest image from ${name}` }),
      /* @__PURE__ */ a3("div", { children: [
        /* @__PURE__ */ a3("h3", { children: [
          name,
          " ",
          /* @__PURE__ */ a3("span", { class: "badge", children: HEALTH[health] })
        ] }),
        answer && /* @__PURE__ */ a3("p", { class: "found", children: outcome({ ...answer, state: "done", error: "" }) }),
        /* @__PURE__ */ a3(CropNotices, { answer }),
        /* @__PURE__ */ a3("p", { class: "number", children: [rate, age, model].filter(Boolean).join(" · ") }),
        health === "online" && camera?.asked_fps !== void 0 && /* @__PURE__ */ a3("p", { class: "dim", children: ratesOf(camera) }),
        camera?.rechecks && /* @__PURE__ */ a3("p", { class: "dim", children: rechecksText(camera.rechecks) }),
        camera?.rechecks?.problem && /* @__PURE__ */ a3("p", { class: "warning", children: [
          "Events are not rechecked: ",
          camera.rechecks.problem
        ] }),
        health === "failed" && /* @__PURE__ */ a3("p", { class: "bad", children: camera?.problem }),
        health === "silent" && /* @__PURE__ */ a3("p", { class: "warning", children: "Its gateway is unreachable." }),
        camera?.warnings.map((warning) => /* @__PURE__ */ a3("p", { class: "warning", children: warning }, warning)),
        camera && /* @__PURE__ */ a3("p", { class: "buttons hint", children: [
          /* @__PURE__ */ a3("button", { class: "link", "aria-label": `Zones and lines of ${name}`, onClick: () => actions2.showForm({ kind: "edit-camera", camera }), children: "Zones and lines" }),
          /* @__PURE__ */ a3("button", { class: "link", "aria-label": `Settings of ${name}`, onClick: () => actions2.showForm({ kind: "set-camera", camera }), children: "Settings" }),
          /* @__PURE__ */ a3("button", { class: "link", "aria-label": `${turn} ${name}`, onClick: () => actions2.showForm({ kind: "switch-camera", camera }), children: turn }),
          camera.webhook && /* @__PURE__ */ a3("button", { class: "link", "aria-label": `${mute} ${name}`, onClick: () => actions2.showForm({ kind: "mute-camera", camera }), children: mute }),
          /* @__PURE__ */ a3("button", { class: "link", "aria-label": `Remove ${name}`, onClick: () => actions2.showForm({ kind: "remove-camera", camera }), children: "Remove" })
        ] })
      ] })
    ] });
  }
  function Cameras({ sources, state: state2, actions: actions2 }) {
    const unreported = state2.cameraNames?.filter((name) => !state2.reports.has(name)) ?? [];
    if (sources.length === 0 && (state2.isSilent || !state2.cameraNames)) return /* @__PURE__ */ a3(Unknown, { what: "cameras", state: state2 });
    if (sources.length + unreported.length === 0) return /* @__PURE__ */ a3("p", { class: "dim", children: [
      "There are no cameras yet. Click Add camera, or run ",
      /* @__PURE__ */ a3("code", { children: "hyps camera add NAME URL" }),
      "."
    ] });
    return /* @__PURE__ */ a3($, { children: [
      unreported.length > 0 && /* @__PURE__ */ a3("p", { class: "dim", children: [
        "No gateway has reported on ",
        list(unreported),
        " yet."
      ] }),
      /* @__PURE__ */ a3("ul", { class: "cameras", children: sources.map((source) => /* @__PURE__ */ a3(Card, { source, state: state2, actions: actions2 }, source.key)) }),
      state2.picturesAllowed === false && /* @__PURE__ */ a3(PicturesOff, { state: state2 })
    ] });
  }

  // src/code.tsx
  var WithCode = ({ text }) => /* @__PURE__ */ a3($, { children: text.split("`").map((part, i3) => i3 % 2 ? /* @__PURE__ */ a3("code", { children: part }) : part) });

  // src/incidents.tsx
  var FIRST_SHOWN = 4;
  var HOUR_MS = 36e5;
  var CHART_MS = 12e4;
  var TOGETHER_MS = 6e4;
  var numberedFailures = (incidents, nowUnixMs) => incidents.filter(({ story, failure, unix_ms }) => (story || failure) && nowUnixMs - unix_ms < HOUR_MS).reverse();
  var isNotable = ({ story, failure }) => Boolean(story || failure);
  function linesOf(incidents) {
    const lines = [];
    for (const one of incidents) {
      const last = lines.at(-1);
      if (last && !isNotable(last) && !isNotable(one) && last.unix_ms - one.unix_ms < TOGETHER_MS) lines[lines.length - 1] = { ...last, text: `${one.text}; ${last.text}` };
      else lines.push(one);
    }
    return lines;
  }
  var withTitles = (text, state2) => text.replace(/(?<=the camera )[\w.-]+/g, (name) => cameraName(state2, name));
  function Incidents({ state: state2, cluster: { status } }) {
    const { incidents, isSilent, place } = state2;
    const [showsAll, setShowsAll] = s2(false);
    const numbered = numberedFailures(incidents, status.unix_ms);
    const lines = linesOf(incidents);
    const needed = lines.filter(isNotable).filter((one, i3) => i3 < FIRST_SHOWN || status.unix_ms - one.unix_ms <= (place.showsHour ? HOUR_MS : CHART_MS));
    const fewest = Math.max(FIRST_SHOWN, lines.findLastIndex((one) => needed.includes(one)) + 1);
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("ol", { class: "incidents", "aria-live": "polite", "aria-labelledby": "incidents", children: [
        isSilent ? /* @__PURE__ */ a3("li", { class: "bad", children: [
          /* @__PURE__ */ a3("time", { children: moment(status.unix_ms) }),
          " The hub has not replied since then."
        ] }) : incidents.length === 0 && /* @__PURE__ */ a3("li", { class: "dim", children: "Nothing has failed." }),
        lines.slice(0, showsAll ? void 0 : fewest).map((one) => /* @__PURE__ */ a3("li", { class: isNotable(one) ? "" : "dim", children: [
          /* @__PURE__ */ a3("time", { children: moment(one.unix_ms) }),
          numbered.includes(one) && /* @__PURE__ */ a3("b", { class: "mark", children: numbered.indexOf(one) + 1 }),
          " ",
          withTitles(withoutFingerprint(one.story ?? one.text), state2),
          one.jobs?.map((job) => /* @__PURE__ */ a3($, { children: [
            " ",
            /* @__PURE__ */ a3("a", { href: `#job/${job}`, children: [
              "job ",
              job
            ] })
          ] }))
        ] }, one.unix_ms + one.text))
      ] }),
      lines.length > fewest && /* @__PURE__ */ a3("button", { class: "link", onClick: () => setShowsAll(!showsAll), children: showsAll ? "Show fewer" : `Show all ${lines.length}` })
    ] });
  }
  var Votes = ({ state: state2 }) => /* @__PURE__ */ a3("ul", { class: "votes", children: state2.verdicts.slice(0, 8).map(({ unix_ms, job, job_kept, partition, agree, differ }) => /* @__PURE__ */ a3("li", { class: differ.length > 0 ? "bad" : "", children: [
    /* @__PURE__ */ a3("time", { children: moment(unix_ms) }),
    job_kept ? /* @__PURE__ */ a3("a", { href: `#job/${job}`, children: partition }) : partition,
    ": ",
    list(agree) || "no worker",
    " agree",
    agree.length < 2 && "s",
    differ.length > 0 && `, ✕ ${list(differ)} ${differ.length === 1 ? "differs" : "differ"}`
  ] }, `${job}${partition}${unix_ms}`)) });

  // src/throughput.tsx
  var MINUTES = 60;
  function axisLimit(value) {
    const step = 2 * 10 ** Math.floor(Math.log10(value / 2));
    return Math.ceil(value / step) * step;
  }
  function Throughput({ state: state2, cluster: { status }, actions: actions2 }) {
    const { minutes, resultsPerSecond, incidents, place: { showsHour: isHour } } = state2;
    if (!minutes) return /* @__PURE__ */ a3("p", { class: "dim", children: "Asking the hub…" });
    const counts = isHour ? Array.from({ length: MINUTES }, (_3, i3) => minutes.find(({ minutes_ago }) => minutes_ago === MINUTES - 1 - i3)?.done ?? 0) : resultsPerSecond;
    const spanMinutes = isHour ? MINUTES : counts.length / 60;
    const limit = axisLimit(Math.max(2, ...counts));
    const placeOf2 = (unixMs) => 1 - Math.max(0, status.unix_ms - unixMs) / 6e4 / spanMinutes;
    const done = minutes.reduce((sum, minute) => sum + minute.done, 0);
    const failed = minutes.reduce((sum, minute) => sum + minute.failed, 0);
    const meanMs = minutes.reduce((sum, minute) => sum + minute.done * minute.mean_ms, 0) / Math.max(1, done);
    const written = status.disk_rate_unknown ? void 0 : status.disk_written_bytes_per_day;
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("figure", { class: "chart", children: [
        /* @__PURE__ */ a3("figcaption", { children: [
          "Results per ",
          isHour ? "minute" : "second",
          " ",
          /* @__PURE__ */ a3("button", { class: "link", onClick: () => actions2.go({ showsHour: !isHour }), children: [
            "Show ",
            isHour ? "two minutes" : "the last hour"
          ] })
        ] }),
        /* @__PURE__ */ a3("p", { class: "axis vertical", children: [limit, limit / 2, 0].map((tick) => /* @__PURE__ */ a3("span", { children: tick }, tick)) }),
        /* @__PURE__ */ a3("div", { class: "plot", children: [
          /* @__PURE__ */ a3("svg", { viewBox: `0 0 ${counts.length} ${limit}`, preserveAspectRatio: "none", "aria-hidden": "true", children: /* @__PURE__ */ a3("path", { d: `M0 ${limit}${counts.map((count) => `V${limit - count}h1`).join("")}V${limit}z` }) }),
          numberedFailures(incidents, status.unix_ms).map(({ unix_ms, text }, i3) => placeOf2(unix_ms) >= 0 && /* @__PURE__ */ a3("span", { title: text, style: { left: `${100 * placeOf2(unix_ms)}%` }, children: /* @__PURE__ */ a3("b", { class: "mark", children: i3 + 1 }) }, i3))
        ] }),
        /* @__PURE__ */ a3("p", { class: "axis", children: [
          [spanMinutes, spanMinutes / 2].map((ago) => /* @__PURE__ */ a3("span", { children: [
            Math.round(ago),
            " min ago"
          ] }, ago)),
          /* @__PURE__ */ a3("span", { children: "now" })
        ] })
      ] }),
      /* @__PURE__ */ a3("p", { class: "hint dim", children: [
        done + failed > 0 && `The last hour had ${plural(done, "result")}${done > 0 ? `, in ${duration(meanMs)} on average` : ""}${failed > 0 ? `, and ${plural(failed, "failed job")}` : ""}. `,
        resultsPerSecond.some(Boolean) && written !== void 0 && `At the rate of the last minutes, the hub writes ${(written / 1e9).toFixed(1)} GB per day.`
      ] })
    ] });
  }

  // src/visit.ts
  function clarityOf({ score, box, picture }) {
    if (!box || !picture) return score;
    const [x1, y1, x22, y22] = box;
    const isCut = Math.min(x1, y1, picture.width - x22, picture.height - y22) < 2;
    return score * Math.sqrt((x22 - x1) * (y22 - y1)) * (isCut ? 0.5 : 1);
  }
  var coverOf = ({ events }) => events.filter(({ has_picture }) => has_picture).sort((a4, b) => clarityOf(b) - clarityOf(a4))[0] ?? events[0];
  function pathOf({ events }) {
    const feet = events.flatMap(({ box }) => box ? [[(box[0] + box[2]) / 2, box[3]]] : []);
    return events.filter(({ path }) => path).at(-1)?.path ?? feet;
  }
  function startOfDay(now, daysLater = 0) {
    return new Date(now.getFullYear(), now.getMonth(), now.getDate() + daysLater).getTime();
  }
  function dayName(at, now) {
    if (startOfDay(at) === startOfDay(now)) return "Today";
    if (startOfDay(at) === startOfDay(now, -1)) return "Yesterday";
    return at.toLocaleDateString("en-GB", { weekday: "long", day: "numeric", month: "long", year: "numeric" });
  }
  function byDay(visits, now) {
    const days = /* @__PURE__ */ new Map();
    for (const visit of [...visits].sort((a4, b) => b.events[0].captured_unix_ms - a4.events[0].captured_unix_ms)) {
      const day = dayName(new Date(visit.events[0].captured_unix_ms), now);
      days.set(day, [...days.get(day) ?? [], visit]);
    }
    return [...days];
  }

  // src/tally.ts
  var QUARTER_MS = 9e5;
  var HOUR_MS2 = 36e5;
  var DAY_MS = 864e5;
  var MAX_DAYS = 800;
  var GROUPS2 = [
    "person,people,pedestrian",
    "vehicle,bicycle,car,motorcycle,motorbike,bus,truck,van",
    "animal,bird,cat,dog,horse,sheep,cow,elephant,bear,zebra,giraffe,deer,fox"
  ];
  function spanOf({ since_unix_ms, until_unix_ms }, now) {
    const until = Math.min(until_unix_ms ?? Infinity, startOfDay(now, 1));
    const since = Math.max(since_unix_ms ?? startOfDay(new Date(until - 1), -6), until - MAX_DAYS * DAY_MS);
    return { since, until, by: until - since <= 2 * DAY_MS + HOUR_MS2 ? "hour" : "day" };
  }
  function widerPeriodOf({ since, until }) {
    const [from, to] = [Math.floor(since / QUARTER_MS) * QUARTER_MS, Math.ceil(until / QUARTER_MS) * QUARTER_MS];
    return since < until && (from < since || to > until) ? [from, to] : void 0;
  }
  var timeOf = (unixMs, by) => localInput(unixMs).replace(/T(\d+):.*/, by === "hour" ? " $1:00" : "");
  function timesOf({ since, until, by }) {
    const times = /* @__PURE__ */ new Set();
    for (let at = since; at < until; at += by === "hour" ? QUARTER_MS : 6 * HOUR_MS2) times.add(timeOf(at, by));
    return since < until ? [...times.add(timeOf(until - 1, by))] : [];
  }
  function rowsOf(days, { since, until, by }, { name, label = "" }) {
    const namesIn = (text) => text.toLowerCase().split(",").map((word) => word.trim()).filter(Boolean);
    const wanted = namesIn(label).flatMap((word) => namesIn(GROUPS2.find((group) => group.startsWith(`${word},`)) ?? word));
    if (wanted.length > 0) wanted.push("(other)");
    const rows = /* @__PURE__ */ new Map();
    for (const { unix_ms, counts } of days) {
      for (const { quarters, ...crossing } of counts) {
        if (name && crossing.camera !== name || wanted.length > 0 && !namesIn(crossing.label).some((one) => wanted.includes(one))) continue;
        for (const [quarter, count] of quarters) {
          const at = unix_ms + quarter * QUARTER_MS;
          if (at + QUARTER_MS <= since || at >= until) continue;
          const row = { time: timeOf(at, by), ...crossing };
          const key = [row.time, by === "hour" && 5e3 + new Date(at).getTimezoneOffset(), row.camera, row.line, row.label, row.direction].join("\n");
          rows.set(key, { ...row, count: count + (rows.get(key)?.count ?? 0) });
        }
      }
    }
    return [...rows].sort(([a4], [b]) => a4 < b ? -1 : 1).map(([, row]) => row);
  }
  var VALUE = /^(\P{L}|(true|false) *$|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[ ,./-]*\d|$)/iu;
  var cell = (text) => `"${VALUE.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
  var csvOf = (rows) => `\uFEFFtime,camera,line,label,direction,count\r
${rows.map(({ time: time2, camera, line, label, direction, count }) => `${[time2, ...[camera, line, label, direction].map(cell), count].join()}\r
`).join("")}`;

  // src/counts.tsx
  var colourOf3 = (index) => `hsl(${(210 + index * 137) % 360} 60% 52%)`;
  function sums(rows, keyOf2) {
    const totals = /* @__PURE__ */ new Map();
    for (const row of rows) totals.set(keyOf2(row), (totals.get(keyOf2(row)) ?? 0) + row.count);
    return totals;
  }
  function Chart({ title, rows, times, labels }) {
    const most = axisLimit(Math.max(2, ...sums(rows, ({ time: time2 }) => time2).values()));
    const counts = sums(rows, ({ time: time2, label }) => time2 + label);
    const bars = times.flatMap((time2, column) => {
      let y3 = 100;
      return labels.filter((label) => counts.has(time2 + label)).map((label) => {
        const count = counts.get(time2 + label) ?? 0;
        y3 -= 100 * count / most;
        return /* @__PURE__ */ a3("rect", { x: column * 10 + 1, width: 8, y: y3, height: 100 * count / most, style: { fill: colourOf3(labels.indexOf(label)) }, children: /* @__PURE__ */ a3("title", { children: `${time2}: ${count} ${label}` }) }, time2 + label);
      });
    });
    return /* @__PURE__ */ a3("figure", { class: "chart", children: [
      /* @__PURE__ */ a3("figcaption", { children: [
        title,
        ": ",
        /* @__PURE__ */ a3("span", { class: "dim", children: [...sums(rows, ({ direction }) => direction)].map(([way, count]) => `${count} ${way}`).join(", ") })
      ] }),
      /* @__PURE__ */ a3("p", { class: "axis vertical", children: [most, most / 2, 0].map((tick) => /* @__PURE__ */ a3("span", { children: tick }, tick)) }),
      /* @__PURE__ */ a3("svg", { viewBox: `0 0 ${times.length * 10} 100`, preserveAspectRatio: "none", "aria-hidden": "true", children: bars }),
      /* @__PURE__ */ a3("p", { class: "axis", children: [
        /* @__PURE__ */ a3("span", { children: times[0] }),
        /* @__PURE__ */ a3("span", { children: times.at(-1) })
      ] }),
      /* @__PURE__ */ a3("p", { class: "axis keys", children: [...sums(rows, ({ label }) => label)].map(([label, count]) => /* @__PURE__ */ a3("span", { children: [
        /* @__PURE__ */ a3("i", { style: { color: colourOf3(labels.indexOf(label)) }, children: "■" }),
        " ",
        count,
        " ",
        label
      ] }, label)) })
    ] });
  }
  function downloadCounts(state2) {
    const rows = rowsOf(state2.counts ?? [], spanOf(state2.place.filter, /* @__PURE__ */ new Date()), state2.place.filter);
    const href = URL.createObjectURL(new Blob([csvOf(rows)], { type: "text/csv" }));
    Object.assign(document.createElement("a"), { href, download: "counts.csv" }).click();
    setTimeout(() => URL.revokeObjectURL(href), 6e4);
  }
  var Counts = ({ state: state2 }) => A2(() => chartsOf(state2), [state2.counts, state2.place.filter, state2.isSilent]);
  function chartsOf(state2) {
    const { counts, place: { filter } } = state2;
    const span = spanOf(filter, /* @__PURE__ */ new Date());
    const rows = rowsOf(counts ?? [], span, filter);
    if (!counts || state2.isSilent && rows.length === 0) return /* @__PURE__ */ a3(Unknown, { what: "counts", state: state2 });
    if (rows.length === 0) return /* @__PURE__ */ a3("p", { class: "dim", children: "No object has crossed a line in this period." });
    const titleOf2 = ({ camera, line }) => `${line} at ${cameraName(state2, camera)}, per ${span.by}`;
    const named = rows.map((row) => ({ ...row, direction: directionName(state2.reports.get(row.camera)?.camera, row.line, row.direction) }));
    const period = widerPeriodOf(span)?.map((unixMs) => localInput(unixMs).replace("T", " "));
    const labels = [...new Set(rows.map(({ label }) => label))].sort();
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("div", { class: "charts", children: [...new Set(rows.map(titleOf2))].sort().map((title) => /* @__PURE__ */ a3(Chart, { title, rows: named.filter((row) => titleOf2(row) === title), times: timesOf(span), labels }, title)) }),
      period && /* @__PURE__ */ a3("p", { class: "hint dim", children: [
        "Crossings are counted by the quarter of an hour, so these are from ",
        period.join(" to "),
        "."
      ] })
    ] });
  }

  // src/panel.tsx
  var GATEWAY_PORT = 32168;
  var BUTTONS = { fast: "Fast", undo: "Resume" };
  var closePanelOf = (element) => element?.closest("dialog")?.close();
  function Panel({ title, onClose, children }) {
    const dialog = _2(null);
    d2(() => {
      const opener = document.activeElement;
      dialog.current?.showModal();
      return () => void setTimeout(() => document.activeElement === document.body && opener?.focus({ preventScroll: true }));
    }, []);
    return /* @__PURE__ */ a3("dialog", { ref: dialog, "aria-labelledby": "panel", onClose, children: [
      /* @__PURE__ */ a3("header", { children: [
        /* @__PURE__ */ a3("h2", { id: "panel", children: title }),
        /* @__PURE__ */ a3("button", { class: "button", onClick: () => closePanelOf(dialog.current), children: "Close" })
      ] }),
      children
    ] });
  }
  var LateFailure = Q(() => {
  });
  function Refusal({ reason }) {
    const gateway = `${location.protocol}//${location.hostname}:${GATEWAY_PORT}`;
    return /* @__PURE__ */ a3("div", { class: "advice", role: "note", children: reason instanceof NoGateway ? /* @__PURE__ */ a3("p", { children: [
      "No gateway answers at this address, so the dashboard cannot make changes. Open the gateway’s address, which is usually ",
      /* @__PURE__ */ a3("a", { href: gateway, children: gateway }),
      "."
    ] }) : /* @__PURE__ */ a3("p", { children: sentence(reason.message) }) });
  }
  function fieldsOf(form) {
    const fields = new FormData();
    for (const [key, value] of new FormData(form)) fields.append(key, typeof value === "string" ? value.trim() : value);
    return fields;
  }
  function withLabels(message, form) {
    return message.replace(/`[^`]*`|(?<![\w-])--([a-z-]+)/g, (whole, option) => {
      const field = option ? form.querySelector(`[name="${option}"]`) : null;
      const label = field?.closest("label")?.firstChild?.textContent?.replace(/[(;,].*/, "").trim() ?? BUTTONS[option ?? ""];
      return label ? `“${label}”` : whole;
    });
  }
  function ActionForm({ submit, command, run, children }) {
    const [refusal, setRefusal] = s2();
    const [phase, setPhase] = s2("editing");
    const [message, setMessage] = s2("");
    const [typed, setTyped] = s2(() => new FormData());
    const form = _2(null);
    const readFields = () => void (refusal && form.current && setTyped(fieldsOf(form.current)));
    y2(readFields, [refusal]);
    const button = _2(null);
    const reportLate = T2(LateFailure);
    y2(() => void checkAccess().catch((error) => error instanceof Unavailable || setRefusal(error)), []);
    const onSubmit = async (event) => {
      event.preventDefault();
      if (phase === "done") return closePanelOf(button.current);
      if (phase === "running" || refusal) return;
      const dialog = button.current?.closest("dialog");
      const own = event.target;
      setPhase("running");
      try {
        setMessage(withLabels(await run(fieldsOf(own)), own));
        setPhase("done");
        button.current?.focus();
      } catch (error) {
        const failure = withLabels(error.message, own);
        if (!dialog?.open || !dialog.isConnected) return reportLate(failure);
        setMessage(failure);
        setPhase("editing");
      }
    };
    return /* @__PURE__ */ a3("form", { ref: form, class: "action", onSubmit, onInput: readFields, onChange: readFields, children: [
      refusal && /* @__PURE__ */ a3(Refusal, { reason: refusal }),
      phase !== "done" && children,
      phase === "editing" && message && /* @__PURE__ */ a3("p", { class: "output bad", role: "alert", children: message }),
      /* @__PURE__ */ a3("p", { class: "output", role: "status", children: phase === "done" ? message : phase === "running" && "Working…" }),
      refusal ? /* @__PURE__ */ a3("div", { class: "advice", children: [
        "An operator can run this command:",
        /* @__PURE__ */ a3("pre", { children: shellWords(["hyps", ...typeof command === "function" ? command(typed) : command]) })
      ] }) : /* @__PURE__ */ a3("button", { ref: button, class: "button primary", "aria-disabled": phase === "running", children: phase === "done" ? "Done" : submit })
    ] });
  }

  // src/model_forms.tsx
  async function deployFiles(fields, actions2) {
    const chosen = fields.getAll("files");
    const models = chosen.filter((file) => /\.onnx$/i.test(file.name));
    if (!models[0] || models.length > 1) throw new Error("Choose exactly one .onnx file, together with the files that belong to it.");
    const typed = String(fields.get("name"));
    const name = typed || models[0].name.slice(0, -".onnx".length);
    const endings = { onnx: "onnx", txt: "labels.txt", yaml: "yaml", yml: "yaml" };
    const files = new Map(chosen.map((file) => {
      const ending = endings[file.name.replace(/.*\./, "").toLowerCase()];
      return [ending ? `${name}.${ending}` : file.name, file];
    }));
    if (files.size < chosen.length) throw new Error("Choose at most one .txt file and one .yaml file.");
    const output = await actions2.showAfter(() => deploy(`${name}.onnx`, typed, files, fields.get("mode") === "fast", String(fields.get("preprocess"))), name);
    const lines = output.trim().split("\n");
    const result = lines.findLast((line) => line.includes(" is ready: "));
    return [result, ...lines.filter((line) => line !== result)].filter(Boolean).join("\n");
  }
  var PREPROCESSING = [
    ["imagenet", "torchvision’s classifiers"],
    ["clip", "OpenAI’s CLIP"],
    ["0-to-1", "RGB from 0 to 1"],
    ["minus-1-to-1", "RGB from -1 to 1"],
    ["0-to-255", "RGB from 0 to 255"],
    ["keras-caffe", "Keras’s VGG and ResNet"],
    ["keras-tf", "Keras’s MobileNet and Inception"],
    ["keras-torch", "Keras’s DenseNet"]
  ];
  function deployCommand(fields) {
    const file = fields.getAll("files").find(({ name }) => /\.onnx$/i.test(name));
    const options = ["name", "preprocess"].flatMap((key) => fields.get(key) ? [`--${key}`, String(fields.get(key))] : []);
    return ["deploy", file?.name ?? "MODEL.onnx", ...options, ...fields.get("mode") === "exact" ? [] : ["--fast"]];
  }
  var Deploy = ({ actions: actions2 }) => /* @__PURE__ */ a3(ActionForm, { submit: "Deploy", command: deployCommand, run: (fields) => deployFiles(fields, actions2), children: [
    /* @__PURE__ */ a3("label", { children: [
      "Files ",
      /* @__PURE__ */ a3("input", { name: "files", type: "file", multiple: true, required: true, autofocus: true })
    ] }),
    /* @__PURE__ */ a3("p", { class: "dim", children: "Choose the .onnx file together with its labels (.txt), settings (.yaml) and external weights, if it has any." }),
    /* @__PURE__ */ a3("label", { children: [
      "Name (optional) ",
      /* @__PURE__ */ a3("input", { name: "name" })
    ] }),
    /* @__PURE__ */ a3("p", { class: "dim", children: "The default is the file’s name. To replace a model, enter its name. It keeps its other options, such as replicas." }),
    /* @__PURE__ */ a3("label", { children: [
      "Preprocessing",
      /* @__PURE__ */ a3("select", { name: "preprocess", children: [
        /* @__PURE__ */ a3("option", { value: "", children: "As the model states" }),
        PREPROCESSING.map(([kind, text]) => /* @__PURE__ */ a3("option", { value: kind, children: [
          kind,
          ": ",
          text
        ] }, kind))
      ] })
    ] }),
    /* @__PURE__ */ a3("p", { class: "dim", children: "If the files do not say how images are prepared, choose how the model was trained. Otherwise it refuses images." }),
    /* @__PURE__ */ a3("label", { children: [
      "Results ",
      /* @__PURE__ */ a3("select", { name: "mode", children: [
        /* @__PURE__ */ a3("option", { value: "fast", children: "Fast, for cameras" }),
        /* @__PURE__ */ a3("option", { value: "exact", children: "Exactly reproducible" })
      ] })
    ] })
  ] });
  function Versions({ model, actions: actions2 }) {
    const [versions, setVersions] = s2();
    y2(() => void actions2.fetchVersions(model).then(setVersions, setVersions), [model]);
    if (!versions) return /* @__PURE__ */ a3("p", { class: "dim", children: "Asking the hub…" });
    if (versions instanceof Error) return /* @__PURE__ */ a3("p", { class: "bad", children: sentence(versions.message) });
    const list2 = /* @__PURE__ */ a3("ol", { children: versions.map(({ revision, state: state2, unix_ms }, i3) => /* @__PURE__ */ a3("li", { children: [
      /* @__PURE__ */ a3("code", { children: revision.slice(0, 8) }),
      " ",
      /* @__PURE__ */ a3("b", { children: state2 }),
      " ",
      unix_ms > 0 && /* @__PURE__ */ a3("span", { class: "dim", children: [
        "deployed ",
        moment(unix_ms)
      ] })
    ] }, i3)) });
    const has = (...states) => versions.some(({ state: state2 }) => states.includes(state2));
    const isUpdating = has("serving") && has("pending", "failed");
    if (!isUpdating && !has("previous")) return /* @__PURE__ */ a3($, { children: [
      list2,
      /* @__PURE__ */ a3("p", { class: "hint dim", children: "There is no previous version to return to." })
    ] });
    return /* @__PURE__ */ a3(ActionForm, { submit: isUpdating ? "Cancel the update" : "Roll back", command: ["rollback", model], run: () => perform("rollback", { name: model }), children: [
      list2,
      /* @__PURE__ */ a3("p", { children: isUpdating ? "The version that serves now stays." : "The previous version serves again, with the options that it had." })
    ] });
  }
  function Client({ model, access }) {
    const [typed, setTyped] = s2("");
    return /* @__PURE__ */ a3("div", { class: "action", children: [
      /* @__PURE__ */ a3("p", { children: [
        "An MQTT client publishes an image to ",
        /* @__PURE__ */ a3("code", { children: [
          "hyps/",
          model,
          "/input"
        ] }),
        ", and gets the result on ",
        /* @__PURE__ */ a3("code", { children: [
          "hyps/",
          model,
          "/output"
        ] }),
        "."
      ] }),
      !isClosed(access) ? /* @__PURE__ */ a3("p", { children: access === "open" ? "This cluster is open, so it needs no password." : "It needs a name and a password of your broker." }) : /* @__PURE__ */ a3($, { children: [
        /* @__PURE__ */ a3("label", { children: [
          "The client’s name ",
          /* @__PURE__ */ a3("input", { autofocus: true, placeholder: "doorbell", spellcheck: false, onInput: (event) => setTyped(event.currentTarget.value.trim()) })
        ] }),
        /* @__PURE__ */ a3("div", { class: "advice", children: [
          "Run this on the cluster’s first machine. It prints a password that works only for this model.",
          /* @__PURE__ */ a3("pre", { children: shellWords(["sudo", "hyps", "access", "add", typed ? nameFor(typed, [], "client") : "NAME", "--model", model]) })
        ] })
      ] })
    ] });
  }

  // src/shapes.ts
  var shapesOf = ({ zones, lines = {}, masks = {} }) => [["zone", zones], ["line", lines], ["mask", masks]].flatMap(([kind, shapes]) => Object.entries(shapes).map(([name, points]) => ({ kind, name, savedName: name, text: points.join() })));
  var hasSameShapes = (a4, b) => a4.rotation === b.rotation && JSON.stringify(shapesOf(a4)) === JSON.stringify(shapesOf(b));
  var renamesOf = (shapes) => Object.fromEntries(shapes.flatMap(({ name, savedName }) => savedName === void 0 || savedName === name ? [] : [[savedName, name]]));
  function newShape(kind, others) {
    let number = 1;
    while (others.some(({ name }) => name === `${kind}${number}`)) number++;
    return { kind, name: `${kind}${number}`, text: "" };
  }
  function pointsOf({ text }) {
    const numbers = text.trim().split(/[\s,;]+/).map(parseFloat);
    return numbers.map((x3, i3) => [x3, numbers[i3 + 1] ?? NaN]).filter((point, i3) => i3 % 2 === 0 && point.every(Number.isFinite));
  }
  var SNAP = 0.015;
  var rounded = (fraction) => fraction < SNAP ? 0 : fraction > 1 - SNAP ? 1 : Number(fraction.toFixed(3));
  function withPoint(shape, [x3, y3], index) {
    const points = pointsOf(shape);
    if (index === void 0 && shape.kind === "line" && points.length >= 2) points.length = 0;
    points[index ?? points.length] = [rounded(x3), rounded(y3)];
    return { ...shape, text: points.join() };
  }
  var withoutLastPoint = (shape) => ({ ...shape, text: pointsOf(shape).slice(0, -1).join() });
  var definitionOf = ({ name, text }) => `${name}=${text.trim().replace(/[\s,;]+/g, ",")}`;

  // src/zones.tsx
  function Canvas({ picture, shapes, selected, onPoint }) {
    const canvas = _2(null);
    const pointAt = ({ clientX, clientY }) => {
      const { x: x3, y: y3, width: width2, height: height2 } = canvas.current?.getBoundingClientRect() ?? new DOMRect();
      return [(clientX - x3) / width2, (clientY - y3) / height2];
    };
    const { width = 16, height = 9 } = picture?.picture ?? {};
    return /* @__PURE__ */ a3("div", { ref: canvas, class: "canvas", style: { "--ratio": width / height }, onClick: (event) => onPoint(pointAt(event)), children: [
      picture && /* @__PURE__ */ a3("img", { src: `data:image/jpeg;base64,${picture.jpeg}`, alt: "the camera’s latest image" }),
      /* @__PURE__ */ a3("svg", { viewBox: "0 0 1 1", preserveAspectRatio: "none", "aria-hidden": "true", children: shapes.map((shape) => /* @__PURE__ */ a3("polygon", { class: `${shape.kind} ${shape === selected ? "selected" : ""}`, points: pointsOf(shape).join(" ") })) }),
      selected && pointsOf(selected).map(([x3, y3], i3) => /* @__PURE__ */ a3(
        "span",
        {
          class: "handle",
          style: { left: `${100 * x3}%`, top: `${100 * y3}%` },
          onClick: (event) => event.stopPropagation(),
          onPointerDown: (event) => event.currentTarget.setPointerCapture(event.pointerId),
          onPointerMove: (event) => event.currentTarget.hasPointerCapture(event.pointerId) && onPoint(pointAt(event), i3)
        },
        i3
      ))
    ] });
  }
  var OUTDATED = "Somebody else has changed this camera’s zones, lines, masks or rotation, and saving would undo that.";
  function ZoneEditor({ camera, picture }) {
    const [draft, setDraft] = s2();
    const shapes = draft?.shapes ?? shapesOf(camera);
    const isOutdated = draft && !hasSameShapes(draft.base, camera);
    const setShapes = (change2) => setDraft((old) => ({ base: old?.base ?? camera, shapes: change2(old?.shapes ?? shapes) }));
    const [index, select] = s2(0);
    const addZone = _2(null);
    const selected = shapes[index];
    const edit = (at, change2) => setShapes((all) => all.map((shape, i3) => i3 === at ? change2(shape) : shape));
    const add = (kind) => {
      setShapes((all) => [...all, newShape(kind, all)]);
      select(shapes.length);
    };
    const remove = (at) => {
      addZone.current?.focus();
      setShapes((all) => all.filter((_3, i3) => i3 !== at));
      select(0);
    };
    const save = async () => {
      if (isOutdated) throw new Error("Nothing is saved. Load the other changes first.");
      const fields = ["zone", "line", "mask"].flatMap((kind) => {
        const own = shapes.filter((shape) => shape.kind === kind);
        return [[kind, own.map(definitionOf)], [`renamed-${kind}s`, renamesOf(own)]];
      });
      return perform("edit-camera", { name: camera.name, revision: camera.revision ?? "", ...Object.fromEntries(fields) });
    };
    return /* @__PURE__ */ a3(ActionForm, { submit: "Save", command: ["camera", "edit", camera.name, ...shapes.flatMap((shape) => [`--${shape.kind}`, definitionOf(shape)])], run: save, children: [
      isOutdated && /* @__PURE__ */ a3("p", { class: "advice", role: "alert", children: [
        OUTDATED,
        " ",
        /* @__PURE__ */ a3("button", { type: "button", class: "link", onClick: () => setDraft(void 0), children: "Load their changes, and discard mine" })
      ] }),
      /* @__PURE__ */ a3("p", { class: "buttons", children: [
        /* @__PURE__ */ a3("button", { type: "button", class: "button", ref: addZone, autofocus: true, onClick: () => add("zone"), children: "Add zone" }),
        /* @__PURE__ */ a3("button", { type: "button", class: "button", onClick: () => add("line"), children: "Add line" }),
        /* @__PURE__ */ a3("button", { type: "button", class: "button", onClick: () => add("mask"), children: "Add mask" }),
        /* @__PURE__ */ a3("button", { type: "button", class: "button", onClick: () => edit(index, withoutLastPoint), children: "Undo point" })
      ] }),
      /* @__PURE__ */ a3(Canvas, { picture, shapes, selected, onPoint: (point, at) => edit(index, (shape) => withPoint(shape, point, at)) }),
      /* @__PURE__ */ a3("p", { class: "dim", children: [
        selected ? `Click the ${selected.kind === "line" ? "two ends" : "corners"} of ${selected.name}, or drag a point. ` : "Add a zone, a line or a mask. ",
        "An object counts where the middle of its lower edge is. With zones, objects outside all of them are ignored. So are motion and objects in a mask."
      ] }),
      !picture && /* @__PURE__ */ a3("p", { class: "warning", children: [
        "There is no image. It needs a camera that is live, and the hub’s setting ",
        /* @__PURE__ */ a3("code", { children: "show_pictures" }),
        "."
      ] }),
      /* @__PURE__ */ a3("ul", { class: "shapes", children: shapes.map((shape, i3) => /* @__PURE__ */ a3("li", { class: i3 === index ? "selected" : "", onFocusIn: () => select(i3), children: [
        /* @__PURE__ */ a3("label", { children: [
          { zone: "Zone", line: "Line", mask: "Mask" }[shape.kind],
          /* @__PURE__ */ a3("input", { required: true, value: shape.name, onInput: ({ currentTarget: { value } }) => edit(i3, (old) => ({ ...old, name: value })) })
        ] }),
        /* @__PURE__ */ a3("label", { children: [
          "Points",
          /* @__PURE__ */ a3("input", { required: true, value: shape.text, placeholder: "X,Y,X,Y from 0 to 1", onInput: ({ currentTarget: { value } }) => edit(i3, (old) => ({ ...old, text: value })) })
        ] }),
        /* @__PURE__ */ a3("button", { type: "button", class: "button", "aria-label": `Delete ${shape.name}`, onClick: () => remove(i3), children: "Delete" })
      ] }, i3)) })
    ] });
  }

  // src/forms.tsx
  var wordsOf = (options) => Object.entries(options).flatMap(([key, values]) => [values].flat().filter(Boolean).flatMap((value) => [`--${key}`, value]));
  var NOT_BLANK = ".*\\S.*";
  function ModelChoices({ state: state2, camera }) {
    const names = state2.cluster?.models.map(({ name }) => name) ?? [];
    const [model, setModel] = s2(camera?.model);
    const [recheck, setRecheck] = s2(camera?.recheck ?? "");
    const options = (chosen) => [.../* @__PURE__ */ new Set([...names, chosen])].map((name) => name && /* @__PURE__ */ a3("option", { children: name }, name));
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("label", { children: [
        "Model ",
        /* @__PURE__ */ a3("select", { name: "model", value: model ?? names[0], onChange: (event) => setModel(event.currentTarget.value), children: options(model) })
      ] }),
      (names.length > 1 || camera?.recheck) && /* @__PURE__ */ a3("label", { children: [
        "Recheck each object with",
        /* @__PURE__ */ a3("select", { name: "recheck", value: recheck, onChange: (event) => setRecheck(event.currentTarget.value), children: [
          /* @__PURE__ */ a3("option", { value: "", children: "None" }),
          options(recheck)
        ] })
      ] })
    ] });
  }
  function Choice({ text, name, of, values }) {
    const [value, setValue] = s2(values[name]);
    return /* @__PURE__ */ a3("label", { children: [
      text,
      " ",
      /* @__PURE__ */ a3("select", { name, value, onChange: (event) => setValue(event.currentTarget.value), children: of.map((one) => /* @__PURE__ */ a3("option", { children: one }, one)) })
    ] });
  }
  function Settings({ state: state2, camera }) {
    const before = {
      "address": "",
      "display-name": camera.display_name,
      "model": camera.model,
      "recheck": camera.recheck ?? "",
      "only": camera.only?.join() ?? "",
      "fps": String(camera.fps),
      "webhook": "",
      "webhook-format": camera.webhook_format ?? "plain",
      "webhook-picture": camera.webhook_picture ?? "full",
      "webhook-pause": String(camera.webhook_pause_s ?? 0),
      "webhook-labels": camera.webhook_labels?.join() ?? "",
      "webhook-zones": camera.webhook_zones?.join() ?? "",
      "webhook-once": camera.webhook_once ? "on" : "off",
      "webhook-outages": camera.webhook_outages ? "on" : "off"
    };
    const cleared = { "display-name": camera.name, "recheck": "none", "only": "all", "webhook-labels": "all", "webhook-zones": "all" };
    const lines = Object.keys(camera.lines ?? {});
    const changesIn = (fields) => {
      const changed = [...fields].filter(([key, value]) => value !== before[key]).map(([key, value]) => [key, value || cleared[key]]);
      const directions = fields.getAll("directions").flatMap((names, i3) => names === (camera.directions?.[lines[i3] ?? ""] ?? "") ? [] : [`${lines[i3]}=${names}`]);
      return { ...Object.fromEntries(changed), directions };
    };
    const run = (fields) => perform("set-camera", { name: camera.name, ...changesIn(fields) });
    return /* @__PURE__ */ a3(ActionForm, { submit: "Save", command: (fields) => ["camera", "set", camera.name, ...wordsOf(changesIn(fields))], run, children: [
      /* @__PURE__ */ a3("label", { children: [
        "Display name ",
        /* @__PURE__ */ a3("input", { name: "display-name", autofocus: true, defaultValue: before["display-name"] })
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        "New address (optional) ",
        /* @__PURE__ */ a3("input", { name: "address", autocomplete: "off", spellcheck: false, placeholder: camera.url })
      ] }),
      /* @__PURE__ */ a3(ModelChoices, { state: state2, camera }),
      /* @__PURE__ */ a3("label", { children: [
        "Report only ",
        /* @__PURE__ */ a3("input", { name: "only", defaultValue: before["only"], placeholder: "all labels", spellcheck: false })
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        "Frames per second ",
        /* @__PURE__ */ a3("input", { name: "fps", type: "number", required: true, min: "0.01", max: "60", step: "any", defaultValue: before["fps"] })
      ] }),
      lines.map((line) => /* @__PURE__ */ a3("label", { children: [
        "Directions of ",
        line,
        ": left or up, then right or down ",
        /* @__PURE__ */ a3("input", { name: "directions", defaultValue: camera.directions?.[line], placeholder: "in,out" })
      ] }, line)),
      /* @__PURE__ */ a3("details", { children: [
        /* @__PURE__ */ a3("summary", { children: "Notifications" }),
        /* @__PURE__ */ a3("div", { class: "action", children: [
          /* @__PURE__ */ a3("label", { children: [
            "New webhook, or none ",
            /* @__PURE__ */ a3("input", { name: "webhook", autocomplete: "off", spellcheck: false, placeholder: camera.webhook ?? "https://ntfy.example.org/door" })
          ] }),
          /* @__PURE__ */ a3(Choice, { text: "Service; plain suits ntfy", name: "webhook-format", of: ["plain", "telegram", "discord", "gotify"], values: before }),
          /* @__PURE__ */ a3(Choice, { text: "Picture", name: "webhook-picture", of: ["full", "small", "none"], values: before }),
          /* @__PURE__ */ a3(Choice, { text: "One message per visit", name: "webhook-once", of: ["on", "off"], values: before }),
          /* @__PURE__ */ a3(Choice, { text: "Report outages", name: "webhook-outages", of: ["on", "off"], values: before }),
          /* @__PURE__ */ a3("label", { children: [
            "For these labels ",
            /* @__PURE__ */ a3("input", { name: "webhook-labels", defaultValue: before["webhook-labels"], placeholder: "all" })
          ] }),
          /* @__PURE__ */ a3("label", { children: [
            "For these zones and lines ",
            /* @__PURE__ */ a3("input", { name: "webhook-zones", defaultValue: before["webhook-zones"], placeholder: "all" })
          ] }),
          /* @__PURE__ */ a3("label", { children: [
            "Pause in seconds ",
            /* @__PURE__ */ a3("input", { name: "webhook-pause", type: "number", min: "0", step: "any", defaultValue: before["webhook-pause"] })
          ] })
        ] })
      ] })
    ] });
  }
  function AddCamera({ state: state2 }) {
    const [typed, setTyped] = s2("");
    const taken = [...state2.reports.keys(), ...state2.cameraNames ?? []];
    const name = typed && nameFor(typed, taken);
    const models = state2.cluster?.models ?? [];
    const gateways = state2.cluster?.status.gateways?.filter(({ online }) => online) ?? [];
    const exists = taken.includes(name);
    const addressIn = (fields) => String(fields.get("address") ?? "");
    const optionsIn = (fields) => exists ? {} : { ...Object.fromEntries([...fields].filter(([key]) => key !== "name" && key !== "address")), "display-name": typed };
    const run = (fields) => perform("add-camera", { name, address: addressIn(fields), ...optionsIn(fields) });
    const command = (fields) => ["camera", "add", name || "NAME", addressIn(fields) || "ADDRESS", ...wordsOf(optionsIn(fields))];
    return /* @__PURE__ */ a3(ActionForm, { submit: exists ? "Change address" : "Add", command, run, children: [
      /* @__PURE__ */ a3("label", { children: [
        "Name ",
        /* @__PURE__ */ a3("input", { name: "name", required: true, pattern: NOT_BLANK, autofocus: true, placeholder: "Front door", onInput: (event) => setTyped(event.currentTarget.value.trim()) })
      ] }),
      name !== typed && /* @__PURE__ */ a3("p", { class: "dim", children: [
        "Commands and topics call it ",
        /* @__PURE__ */ a3("code", { children: name }),
        "."
      ] }),
      exists && /* @__PURE__ */ a3("p", { class: "warning", children: [
        "The camera ",
        name,
        " exists. It gets this address, and keeps its other settings. To start again, remove it first."
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        "Address ",
        /* @__PURE__ */ a3("input", { name: "address", required: true, pattern: NOT_BLANK, autocomplete: "off", spellcheck: false, placeholder: "rtsp://user:password@192.168.1.30/stream" })
      ] }),
      /* @__PURE__ */ a3("div", { class: "action", hidden: exists, children: [
        /* @__PURE__ */ a3(ModelChoices, { state: state2 }),
        models.length === 0 && /* @__PURE__ */ a3("p", { class: "warning", children: "Deploy a model first." }),
        /* @__PURE__ */ a3("label", { children: [
          "Report only ",
          /* @__PURE__ */ a3("input", { name: "only", defaultValue: "person,vehicle,animal", placeholder: "all labels", spellcheck: false })
        ] }),
        /* @__PURE__ */ a3("label", { children: [
          "Frames per second (optional) ",
          /* @__PURE__ */ a3("input", { name: "fps", type: "number", min: "0.01", max: "60", step: "any" })
        ] }),
        gateways.length > 1 && /* @__PURE__ */ a3("label", { children: [
          "Gateway",
          /* @__PURE__ */ a3("select", { name: "on", children: [
            /* @__PURE__ */ a3("option", { value: "", children: "Any" }),
            gateways.map((gateway) => /* @__PURE__ */ a3("option", { children: gateway.id ?? gateway.name }, gateway.name))
          ] })
        ] })
      ] })
    ] });
  }
  function RemoveCamera({ camera, actions: actions2 }) {
    const [forget, setForget] = s2(false);
    const { name } = camera;
    const run = async () => {
      const output = await perform("remove-camera", { name, forget });
      actions2.forget(camera);
      return output;
    };
    return /* @__PURE__ */ a3(ActionForm, { submit: "Remove", command: ["camera", "remove", name, ...forget ? ["--forget"] : []], run, children: [
      /* @__PURE__ */ a3("p", { children: "The cluster stops reading this camera, and forgets its address, zones and lines. Its visits, their pictures and its counts stay under Visits, unless you delete them too." }),
      /* @__PURE__ */ a3("label", { class: "check", children: [
        /* @__PURE__ */ a3("input", { type: "checkbox", checked: forget, onChange: (event) => setForget(event.currentTarget.checked) }),
        " Also delete its visits, pictures and counts"
      ] })
    ] });
  }
  function isIndispensable(name, { workers, copies }) {
    if (workers.some(({ id, draining }) => id === name && draining)) return false;
    const others = workers.filter(({ id, online, draining }) => id !== name && online && !draining).length;
    return copies.some(({ worker, replica_mode, quorum, replicas }) => worker === name && others < (replica_mode === "majority" ? quorum : replicas));
  }
  function contentOf(form, state2, actions2) {
    switch (form.kind) {
      case "add-camera":
        return { title: "Add a camera", body: /* @__PURE__ */ a3(AddCamera, { state: state2 }) };
      case "deploy":
        return { title: "Deploy a model", body: /* @__PURE__ */ a3(Deploy, { actions: actions2 }) };
      case "versions":
        return { title: `Versions of ${form.model}`, body: /* @__PURE__ */ a3(Versions, { model: form.model, actions: actions2 }) };
      case "client":
        return { title: `Connect a client to ${form.model}`, body: /* @__PURE__ */ a3(Client, { model: form.model, access: state2.cluster?.status.access }) };
      case "set-camera":
        return { title: `Settings of ${titleOf(form.camera)}`, body: /* @__PURE__ */ a3(Settings, { state: state2, camera: form.camera }) };
      case "switch-camera": {
        const { name } = form.camera;
        const [enabled, text] = form.camera.enabled === false ? ["on", "The cluster reads this camera again."] : ["off", "The cluster stops reading this camera, and keeps its settings."];
        const run = () => perform("set-camera", { name, enabled });
        return {
          title: `Turn ${enabled} ${titleOf(form.camera)}`,
          body: /* @__PURE__ */ a3(ActionForm, { submit: `Turn ${enabled}`, command: ["camera", "set", name, "--enabled", enabled], run, children: /* @__PURE__ */ a3("p", { children: text }) })
        };
      }
      case "mute-camera": {
        const { name } = form.camera;
        const [verb, mute, text] = form.camera.mute ? ["Unmute", "off", "The webhook gets messages again."] : ["Mute", "on", "The webhook gets no messages. Events are still recorded."];
        const run = () => perform("set-camera", { name, mute });
        return { title: `${verb} ${titleOf(form.camera)}`, body: /* @__PURE__ */ a3(ActionForm, { submit: verb, command: ["camera", "set", name, "--mute", mute], run, children: /* @__PURE__ */ a3("p", { children: text }) }) };
      }
      case "forget-visits": {
        const { kind, name, visit } = form;
        const text = /* @__PURE__ */ a3("p", { children: "This deletes its events and pictures. The counts stay." });
        return { title: `Delete visit ${visit}`, body: /* @__PURE__ */ a3(ActionForm, { submit: "Delete", command: ["camera", "forget", name, "--visit", visit], run: () => perform(kind, { name, visit }), children: text }) };
      }
      case "edit-camera": {
        const camera = state2.reports.get(form.camera.name)?.camera ?? form.camera;
        const picture = state2.pictures.get(pictureKeyOf(camera));
        return { title: `Zones and lines of ${titleOf(camera)}`, body: /* @__PURE__ */ a3(ZoneEditor, { camera, picture }) };
      }
      case "remove-camera":
        return { title: `Remove ${titleOf(form.camera)}`, body: /* @__PURE__ */ a3(RemoveCamera, { camera: form.camera, actions: actions2 }) };
      default: {
        const { kind, worker } = form;
        if (kind === "drain" && state2.cluster && isIndispensable(worker, state2.cluster)) {
          return { title: `Drain ${worker}`, body: /* @__PURE__ */ a3("p", { class: "warning", children: "No other worker can take its partitions. Start or resume another worker first." }) };
        }
        const [verb, options, text] = kind === "drain" ? ["Drain", [], "Its partitions move to the other workers, so that you can stop it without interrupting a job."] : ["Resume", ["--undo"], "The worker may hold partitions again."];
        const run = () => perform(kind, { name: worker });
        return { title: `${verb} ${worker}`, body: /* @__PURE__ */ a3(ActionForm, { submit: verb, command: ["drain", ...options, worker], run, children: /* @__PURE__ */ a3("p", { children: text }) }) };
      }
    }
  }
  function FormPanel({ form, state: state2, actions: actions2 }) {
    const { title, body } = contentOf(form, state2, actions2);
    const report = (message) => actions2.setFailures([.../* @__PURE__ */ new Set([...state2.failures, `“${title}” failed: ${message}`])]);
    return /* @__PURE__ */ a3(Panel, { title, onClose: () => actions2.showForm(), children: /* @__PURE__ */ a3(LateFailure.Provider, { value: report, children: body }) });
  }

  // src/devices.tsx
  var MARKS = { offline: "✕ ", down: "✕ ", silent: "✕ ", unreachable: "✕ ", quarantined: "⚠ ", slow: "▼ " };
  var Lane = ({ row, name, condition, facts = [], problem, action, worker }) => /* @__PURE__ */ a3("li", { class: `lane ${condition.replace(" ", "-")}`, style: { gridRow: row }, "data-worker": worker, children: /* @__PURE__ */ a3("div", { children: [
    /* @__PURE__ */ a3("h3", { children: [
      name,
      " ",
      /* @__PURE__ */ a3("span", { class: "condition", children: [
        MARKS[condition],
        condition
      ] }),
      action
    ] }),
    /* @__PURE__ */ a3("p", { class: "facts dim", children: facts.map((fact) => fact && /* @__PURE__ */ a3("span", { children: [
      fact,
      " "
    ] })) }),
    problem && /* @__PURE__ */ a3("p", { class: "bad", children: /* @__PURE__ */ a3(WithCode, { text: problem }) })
  ] }) });
  function conditionOf({ id, online, awaited, reputation, draining, assigned, slow, tasks }, state2) {
    if (state2.isSilent || awaited && !state2.gone.has(id)) return "unknown";
    if (!online || state2.gone.has(id)) return "offline";
    if (reputation.quarantined) return "quarantined";
    if (draining) return assigned.length > 0 || tasks > 0 ? "draining" : "drained";
    return slow ? "slow" : tasks ? "busy" : "ready";
  }
  var loadText = (fraction) => `load ${Math.round(100 * fraction)} %`;
  function loadOf(worker, { previous, at }) {
    const old = previous?.workers.find(({ id }) => id === worker.id);
    if (!previous || !old?.online || worker.compute_ms < old.compute_ms) return "load not known";
    return loadText(Math.min(1, (worker.compute_ms - old.compute_ms) / Math.max(1, at - previous.at)));
  }
  var checksOf = ({ reputation: { checked_unix_ms } }) => checked_unix_ms !== void 0 && `passed a background check at ${moment(checked_unix_ms)}`;
  function factsOf(worker, state2, { copies, workers }, model) {
    const own = copies.filter((copy) => copy.worker === worker.id);
    const weights = own.reduce((sum, { plan, partition }) => sum + (state2.plans.get(plan)?.find(({ name }) => name === partition)?.weight_bytes ?? 0), 0);
    const others = own.filter((copy) => copy.model !== model).length;
    const first = workers.find(({ machine }) => machine && machine === worker.machine) ?? worker;
    return [
      `${bytes(weights)} of weights ${weights > worker.memory_bytes ? "take turns in" : "in"} ${bytes(worker.memory_bytes)}`,
      loadOf(worker, state2),
      `${worker.zone} zone`,
      first === worker ? worker.arriving_bytes_per_s > 0 && `link ${bytes(worker.arriving_bytes_per_s)}/s` : `on ${first.id}’s machine`,
      others > 0 && `${plural(others, "partition")} of other models`,
      checksOf(worker),
      worker.reputation.lies > 0 && plural(worker.reputation.lies, "wrong output"),
      worker.reputation.quarantined && `its votes do not count until ${worker.reputation.agreements_needed ?? 10} in a row agree`
    ];
  }
  function WorkerLane({ row, worker, model, cluster, state: state2, actions: actions2 }) {
    const { id, draining, problem } = worker;
    const condition = conditionOf(worker, state2);
    const verb = draining ? "Resume" : "Drain";
    return /* @__PURE__ */ a3(
      Lane,
      {
        row,
        name: id,
        worker: id,
        condition,
        problem,
        facts: ["unknown", "offline"].includes(condition) ? [] : factsOf(worker, state2, cluster, model),
        action: /* @__PURE__ */ a3("button", { class: "link", "aria-label": `${verb} ${id}`, onClick: () => actions2.showForm({ kind: draining ? "undrain" : "drain", worker: id }), children: verb })
      }
    );
  }
  function AcceleratorLane({ row, accelerator, isSilent }) {
    const { name, address, model, state: state2, problem, host, compute_ms, load } = accelerator;
    const figures = state2 === "serving" && !isSilent ? [loadText(load), `${Math.round(compute_ms)} ms per image`] : [];
    return /* @__PURE__ */ a3(
      Lane,
      {
        row,
        name,
        condition: isSilent ? "unknown" : state2 === "trial" ? "on trial" : state2.replace("_", " "),
        problem: state2 === "starting" ? "" : problem,
        facts: [`accelerator for ${model} at ${address}${host && `, through ${host}`}`, ...figures]
      }
    );
  }
  function HubLane({ row, model, cluster: { status, copies }, state: state2 }) {
    const name = status.control ? `Hub on ${status.control.leader}` : "Hub";
    if (state2.isSilent) return /* @__PURE__ */ a3(Lane, { row, name, condition: state2.isHubDown ? "down" : "silent" });
    const needsVoter = copies.some(({ plan, replicas, replica_mode }) => plan === model?.plan && replicas > 1 && replica_mode !== "standby");
    return /* @__PURE__ */ a3(
      Lane,
      {
        row,
        name,
        condition: "ready",
        problem: needsVoter && status.voters === 0 ? "No voter compares the replicas." : "",
        facts: [`${plural(status.jobs_running, "job")} running, ${status.jobs_waiting} waiting`, needsVoter && status.voters > 0 && "a voter compares the replicas"]
      }
    );
  }

  // src/journey.tsx
  var MAX_STEP_MS = 900;
  var MAX_REPLAY_MS = 5e3;
  var allowsMotion = () => !matchMedia("(prefers-reduced-motion: reduce)").matches;
  var stepMsOf = (stages) => allowsMotion() ? Math.min(MAX_STEP_MS, MAX_REPLAY_MS / stages.length) : 0;
  var hasPassed = (stage, job) => job?.state === "done" || stage.every(({ name }) => job?.spans?.some(({ partition, outcome: outcome2 }) => partition === name && outcome2 === "stored"));
  function workerOf({ name }, job) {
    const spans = job?.spans?.filter(({ partition }) => partition.replace(/\[\d+\]$/, "") === name);
    return (spans?.findLast(({ outcome: outcome2 }) => outcome2 === "stored") ?? spans?.at(-1))?.worker;
  }
  function useStep(stages, sent) {
    const [reached, setReached] = s2({ job: "", step: 0 });
    const step = reached.job === sent?.job ? reached.step : 0;
    const stage = stages[step];
    const canAdvance = stage && hasPassed(stage, sent?.whole);
    y2(() => {
      if (!sent || !canAdvance) return;
      const timer = setTimeout(() => setReached({ job: sent.job, step: step + 1 < stages.length ? step + 1 : Infinity }), stepMsOf(stages));
      return () => clearTimeout(timer);
    }, [sent?.job, step, canAdvance]);
    return step;
  }
  function selectorOf(partition, job) {
    if (!partition) return ".photo";
    const any = `[data-partition="${CSS.escape(partition.name)}"]`;
    const own = `[data-holder="${CSS.escape(workerOf(partition, job) ?? "")}"] ${any}`;
    return document.querySelector(own) ? own : any;
  }
  function Traveller({ from, to, ms, children }) {
    const element = _2(null);
    d2(() => {
      const origin = element.current?.offsetParent?.getBoundingClientRect();
      const frames = [from, to].map((selector) => {
        const box = document.querySelector(selector)?.getBoundingClientRect();
        return box && origin ? { translate: `${box.x + box.width / 2 - origin.x}px ${box.y + box.height / 2 - origin.y}px` } : { opacity: 0 };
      });
      const flight = element.current?.animate(frames, { duration: 0.85 * ms, easing: "ease-in-out", fill: "forwards" });
      return () => flight?.cancel();
    }, [from, to]);
    return /* @__PURE__ */ a3("div", { ref: element, class: "traveller", "aria-hidden": "true", children });
  }
  function Travellers({ stages, step, sent }) {
    const [senders = [], receivers] = [stages[step - 1], stages[step]];
    if (!receivers || !allowsMotion() || sent.problem || sent.whole?.state === "failed") return null;
    const count = Math.min(MAPS_PER_STAGE, Math.max(senders.length, receivers.length));
    return /* @__PURE__ */ a3($, { children: Array.from({ length: count }, (_3, i3) => {
      const [sender, receiver] = [senders[i3 % senders.length], receivers[i3 % receivers.length]];
      const channel = sender && channelsOf(sender, sent)[0];
      return /* @__PURE__ */ a3(Traveller, { from: selectorOf(sender, sent.whole), to: selectorOf(receiver, sent.whole), ms: stepMsOf(stages), children: step < 2 ? /* @__PURE__ */ a3("img", { src: sent.url, alt: "" }) : channel && /* @__PURE__ */ a3(Plane, { channel }) }, `${sent.job} ${i3}`);
    }) });
  }

  // src/network.tsx
  var columnOf = (stage) => 3 + 2 * stage;
  var FIRST_LANE = 2;
  function notesOf(stage, copies) {
    const [{ name, kind, max_regions = 0 }] = stage;
    const own = copies.filter(({ partition }) => partition === name);
    const { replicas = 1, quorum = 1, replica_mode } = own[0] ?? {};
    return [
      stage.length > 1 && `in ${plural(stage.length, kind === "tile" ? "tile" : kind === "horizontal" ? "slice" : "part")}`,
      max_regions > 1 && `up to ${max_regions} tasks per image`,
      replicas > 1 && replica_mode !== "standby" ? `${quorum} of ${replicas} replicas must agree` : own.length > 1 && `${own.length} copies`
    ].filter((note) => note !== false);
  }
  function StageHead({ stage, layers, notes, sent }) {
    const own = layersOf(stage);
    const [first, last] = [own[0], own.slice(1).at(-1)];
    const map = featureMapOf(stage[0]);
    const channels = sent ? stage.flatMap((one) => channelsOf(one, sent).slice(0, Math.ceil(MAPS_PER_STAGE / stage.length))).slice(0, MAPS_PER_STAGE) : [];
    return /* @__PURE__ */ a3("div", { class: "stage-head", children: [
      /* @__PURE__ */ a3("div", { children: [
        first && /* @__PURE__ */ a3("h3", { title: first, children: shortName(first, layers) }),
        last && /* @__PURE__ */ a3("h3", { title: last, children: [
          /* @__PURE__ */ a3("span", { class: "dim", children: "to" }),
          " ",
          shortName(last, layers)
        ] }),
        notes.map((note) => /* @__PURE__ */ a3("p", { class: "dim", children: note }, note))
      ] }),
      map && /* @__PURE__ */ a3("figure", { children: [
        /* @__PURE__ */ a3("div", { class: "maps", children: channels.map((channel, i3) => /* @__PURE__ */ a3(Plane, { channel }, i3)) }),
        /* @__PURE__ */ a3("figcaption", { class: "dim", children: [
          stage.length === 1 && /* @__PURE__ */ a3("span", { children: shapeText(map) }),
          " ",
          /* @__PURE__ */ a3("span", { children: [
            "sends ",
            bytes(outputBytes(stage))
          ] })
        ] })
      ] })
    ] });
  }
  function Part({ partition, label, copy, move, isPassed }) {
    const element = _2(null);
    d2(() => {
      const [from, to] = [move?.from, copy.worker].map((id) => document.querySelector(`[data-worker="${CSS.escape(id ?? "")}"]`)?.getBoundingClientRect());
      if (!move || !from || !to || performance.now() - move.at > 2e3 || !allowsMotion()) return;
      element.current?.animate({ translate: [`0 ${from.y - to.y}px`, "0 0"] }, { duration: 900, easing: "ease-in-out" });
    }, []);
    const { name, layers, weight_bytes } = partition;
    return /* @__PURE__ */ a3(
      "li",
      {
        ref: element,
        "data-partition": name,
        class: `part ${copy.state} ${move ? "moved" : ""} ${isPassed ? "passed" : ""}`,
        title: [`${name}, ${copy.state}, ${bytes(weight_bytes)} of weights`, ...layers].join("\n"),
        children: [
          /* @__PURE__ */ a3("b", { children: label }),
          " ",
          /* @__PURE__ */ a3("small", { children: [
            label !== name && name,
            /* @__PURE__ */ a3("span", { class: "holder", children: [
              " on ",
              copy.worker || "no worker"
            ] }),
            move && ` from ${move.from}`
          ] })
        ]
      }
    );
  }
  var Wire = ({ column, from, to, isActive }) => /* @__PURE__ */ a3(
    "svg",
    {
      class: `wire ${from === to ? "level" : ""} ${isActive ? "active" : ""}`,
      viewBox: "0 0 2 2",
      preserveAspectRatio: "none",
      "aria-hidden": "true",
      style: { gridColumn: column, gridRow: `${Math.min(from, to)} / ${Math.max(from, to)}` },
      children: /* @__PURE__ */ a3("path", { d: from === to ? "M0 0H2" : from < to ? "M0 0C1.6 0 .4 2 2 2" : "M0 2C1.6 2 .4 0 2 0" })
    }
  );
  function Network({ state: state2, actions: actions2, cluster, model }) {
    const partitions = state2.plans.get(model?.plan ?? "") ?? [];
    const [stages, layers] = [stagesOf(partitions), layersOf(partitions)];
    const ofPlan = (rows) => rows.filter(({ plan }) => plan === model?.plan);
    const [copies, moves] = [ofPlan(cluster.copies), ofPlan(state2.moves)];
    const sent = state2.sent?.model === model?.name ? state2.sent : void 0;
    const photos = state2.photos.filter((photo) => photo.model === model?.name);
    const step = useStep(stages, sent);
    const waiting = sent?.whole && !state2.isSilent ? waitingText(sent.whole, cluster) : void 0;
    const showsMaps = model && hasFeatureMaps(model) && state2.picturesAllowed !== false;
    const { workers, status: { accelerators = [] } } = cluster;
    const holders = [.../* @__PURE__ */ new Set([...workers.map(({ id }) => id), ...copies.map(({ worker }) => worker)])];
    const rowOf = (holder) => FIRST_LANE + holders.indexOf(holder);
    const hubRow = FIRST_LANE + holders.length + accelerators.length;
    const offline = workers.filter((worker) => conditionOf(worker, state2) === "offline").map(({ id }) => id);
    const rowsOf3 = (stage = []) => [...new Set(copies.filter((copy) => !offline.includes(copy.worker) && stage.some(({ name }) => name === copy.partition)).map(({ worker }) => rowOf(worker)))];
    const runsOf = (rows) => rows.reduce((sum, { runs: runs2 }) => sum + runs2, 0);
    const isFlowing = !state2.isSilent && runsOf(copies) > runsOf(ofPlan(state2.previous?.copies ?? copies));
    const partsOf = (stage, holder, isReached) => stage.flatMap((partition) => {
      const { name } = partition;
      const copy = copies.find((one) => one.partition === name && one.worker === holder);
      const hasLeft = offline.includes(holder) && moves.some((move) => move.partition === name && move.from === holder);
      if (!copy) return hasLeft ? /* @__PURE__ */ a3("li", { class: "part left", children: [
        /* @__PURE__ */ a3("s", { children: labelOf(partition, layers) }),
        /* @__PURE__ */ a3("span", { class: "holder", children: [
          " on ",
          holder
        ] })
      ] }, `${name} left`) : [];
      return /* @__PURE__ */ a3(
        Part,
        {
          partition,
          label: labelOf(partition, layers),
          copy,
          isPassed: isReached && workerOf(partition, sent?.whole) === holder,
          move: moves.find((move) => move.partition === name && move.to === holder)
        },
        name
      );
    });
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3("div", { class: "scroller", children: /* @__PURE__ */ a3(
        "div",
        {
          class: `network ${workers.length > 12 || copies.length > 60 ? "many" : ""} ${showsMaps ? "" : "no-maps"}`,
          style: { "--stages": stages.map(([first]) => `var(--wire) ${hasLayers(first) ? "var(--stage)" : "auto"}`).join(" ") || "1fr" },
          children: [
            model && /* @__PURE__ */ a3(Photo, { model: model.name, sent, hasArrived: step >= stages.length && waiting === void 0, waiting, actions: actions2 }),
            /* @__PURE__ */ a3("ol", { class: "stages", children: stages.map((stage, i3) => /* @__PURE__ */ a3("li", { class: "stage", style: { "--column": columnOf(i3) }, children: [
              /* @__PURE__ */ a3(StageHead, { stage, layers, notes: notesOf(stage, copies), sent: i3 < step ? sent : void 0 }),
              holders.map((holder) => {
                const parts = partsOf(stage, holder, i3 < step);
                return parts.length > 0 && /* @__PURE__ */ a3("ul", { class: "parts", "data-holder": holder, style: { "--row": rowOf(holder) }, children: parts }, holder);
              }),
              rowsOf3(stages[i3 - 1]).flatMap((from) => rowsOf3(stage).map((to) => /* @__PURE__ */ a3(Wire, { column: columnOf(i3) - 1, from, to, isActive: isFlowing }, `${from} ${to}`)))
            ] }, stage[0].name)) }),
            /* @__PURE__ */ a3("ul", { class: "lanes", children: [
              workers.map((worker) => /* @__PURE__ */ a3(WorkerLane, { row: rowOf(worker.id), worker, model: model?.name, cluster, state: state2, actions: actions2 }, worker.id)),
              holders.slice(workers.length).map((holder) => /* @__PURE__ */ a3(Lane, { row: rowOf(holder), name: holder || "No worker", condition: "waiting" }, holder)),
              accelerators.map((one, i3) => /* @__PURE__ */ a3(AcceleratorLane, { row: FIRST_LANE + holders.length + i3, accelerator: one, isSilent: state2.isSilent }, one.name)),
              /* @__PURE__ */ a3(HubLane, { row: hubRow, model, cluster, state: state2 })
            ] }),
            model && !state2.isSilent && /* @__PURE__ */ a3("p", { class: "route dim", style: { gridRow: hubRow }, children: [
              "The hub takes images from ",
              /* @__PURE__ */ a3("code", { children: [
                "hyps/",
                model.name,
                "/input"
              ] }),
              ", relays the feature maps",
              model.durability !== "none" && " and stores them as checkpoints",
              ", and publishes results on ",
              /* @__PURE__ */ a3("code", { children: [
                "hyps/",
                model.name,
                "/output"
              ] }),
              ".",
              " ",
              /* @__PURE__ */ a3("button", { class: "link", onClick: () => actions2.showForm({ kind: "client", model: model.name }), children: "Connect a client" })
            ] }),
            sent && /* @__PURE__ */ a3(Travellers, { stages, step, sent })
          ]
        }
      ) }),
      photos.length > 1 && /* @__PURE__ */ a3(Photos, { photos, shown: sent, cluster, actions: actions2 }),
      model?.problem && !state2.isSilent && /* @__PURE__ */ a3("p", { class: "hint warning", children: [
        model.name,
        ": ",
        /* @__PURE__ */ a3(WithCode, { text: model.problem })
      ] }),
      model && (state2.picturesAllowed === false ? /* @__PURE__ */ a3(PicturesOff, { state: state2 }) : sent?.mapsProblem && /* @__PURE__ */ a3("p", { class: "hint warning", children: sent.mapsProblem })),
      sent && partitions.filter(hasLayers).length === 1 && /* @__PURE__ */ a3("p", { class: "hint dim", children: "This model is not split, so its feature maps stay inside one worker." })
    ] });
  }

  // src/timeline.tsx
  function rowsOf2(spans) {
    const rows = /* @__PURE__ */ new Map();
    const storedFor = ({ partition, outcome: outcome2 }) => outcome2 === "agreed" || outcome2 === "unused" ? spans.findLast((other) => other.partition === partition && other.outcome === "stored") : void 0;
    for (const span of spans) {
      const main = storedFor(span) ?? span;
      const stem = main.partition.match(/^(.*)\[\d+\]$/)?.[1];
      const key = stem && !main.failure ? `${stem} ${main.worker} ${main.text}` : spans.indexOf(main);
      const row = rows.get(key) ?? { ...main, name: main.partition, spans: [], agreed: [] };
      rows.set(key, row);
      row.spans.push(span);
      if (span !== main && span.outcome === "agreed" && !row.agreed.includes(span.worker)) row.agreed.push(span.worker);
      const tasks = new Set(row.spans.map(({ partition }) => partition)).size;
      if (tasks > 1) row.name = `${stem} ×${tasks}`;
    }
    return [...rows.values()];
  }
  var markOf = ({ failure, again, outcome: outcome2, text }) => failure ? "✕" : again ? "↻" : text.startsWith("checkpoint") ? "◆" : outcome2 === "agreed" ? "✓" : "";
  function Timeline({ job, isExplained }) {
    const end = Math.max(1, job.latency_ms, ...job.timeline.map(({ ms }) => ms));
    const percent = (ms) => `${100 * ms / end}%`;
    const resumptions = job.timeline.filter(({ event }) => event === "resumed" || event === "recovered");
    return /* @__PURE__ */ a3("div", { class: "timeline", children: [
      job.story && /* @__PURE__ */ a3("p", { class: "advice story", children: withoutFingerprint(job.story) }),
      /* @__PURE__ */ a3("ol", { children: rowsOf2(job.spans ?? []).map((row, i3) => /* @__PURE__ */ a3("li", { class: `${row.outcome} ${row.failure ? "failure" : row.saved ? "saved" : row.again ? "again" : ""}`, children: [
        /* @__PURE__ */ a3("span", { children: [
          row.name,
          " ",
          /* @__PURE__ */ a3("span", { class: "dim", children: [
            row.name && "on ",
            row.worker
          ] })
        ] }),
        /* @__PURE__ */ a3("span", { class: "track", children: [
          row.spans.map(({ partition, worker, outcome: outcome2, from_ms, to_ms }, n2) => /* @__PURE__ */ a3("span", { class: outcome2, title: `${partition}: ${worker}, ${duration(to_ms - from_ms)}`, style: { left: percent(from_ms), width: `max(3px, ${percent(to_ms - from_ms)})` } }, n2)),
          resumptions.map(({ n: n2, ms }) => /* @__PURE__ */ a3("i", { style: { left: percent(ms) } }, n2))
        ] }),
        /* @__PURE__ */ a3("span", { class: "fate", children: [
          markOf(row),
          " ",
          row.text,
          row.agreed.length > 0 && `; ${list(row.agreed)} agreed`
        ] })
      ] }, i3)) }),
      /* @__PURE__ */ a3("p", { class: "axis", children: [
        /* @__PURE__ */ a3("span", { children: "0" }),
        /* @__PURE__ */ a3("span", { children: duration(end) })
      ] }),
      /* @__PURE__ */ a3("p", { class: "legend", children: [
        /* @__PURE__ */ a3("span", { children: "◆ The hub has stored this partition’s output, so it need not run again." }),
        resumptions.length > 0 && /* @__PURE__ */ a3("span", { children: "┊ The job resumed here." })
      ] }),
      job.waits_for.length > 0 && !isExplained && /* @__PURE__ */ a3("p", { class: "warning", children: [
        "Waiting for ",
        job.waits_for.join("; ")
      ] })
    ] });
  }
  function CheckpointRow({ job, checkpoint, actions: actions2 }) {
    const { partition, worker, tensor, shape, digest, agree, differ, kept } = checkpoint;
    const [drawn, setDrawn] = s2([]);
    const draw2 = () => actions2.fetchChannels(job, tensor).then(setDrawn, setDrawn);
    const votes = `${list(agree)} agreed${differ.length > 0 ? `, ${list(differ)} differed` : ""}`;
    return /* @__PURE__ */ a3("li", { title: tensor, children: [
      /* @__PURE__ */ a3("b", { children: partition }),
      " ",
      [`from ${worker}`, shape.join("×"), bytes(checkpoint.bytes), digest.slice(0, 8), agree.length > 0 && votes].filter(Boolean).join(" · "),
      " ",
      kept ? shape.length > 1 && /* @__PURE__ */ a3("button", { class: "link", "aria-label": `Draw ${partition}`, onClick: draw2, children: "Draw" }) : /* @__PURE__ */ a3("span", { class: "dim", children: "no longer needed" }),
      drawn instanceof Error ? /* @__PURE__ */ a3("p", { class: "warning", children: sentence(drawn.message) }) : /* @__PURE__ */ a3("p", { class: "planes", children: drawn.map((one) => /* @__PURE__ */ a3(Plane, { channel: one }, one.index)) })
    ] });
  }
  var JobView = ({ followed: { job, problem, whole, checkpoints = [] }, waiting, actions: actions2 }) => /* @__PURE__ */ a3("div", { class: "job", children: [
    /* @__PURE__ */ a3("div", { role: "status", children: whole && !problem && !waiting ? /* @__PURE__ */ a3(Outcome, { job: whole }) : /* @__PURE__ */ a3("p", { class: problem ? "bad" : "answer", children: problem ?? waiting ?? "Asking the hub…" }) }),
    whole && /* @__PURE__ */ a3(Timeline, { job: whole, isExplained: Boolean(waiting) }),
    checkpoints.length > 0 && /* @__PURE__ */ a3("h3", { class: "hint", children: "Checkpoints" }),
    /* @__PURE__ */ a3("ul", { class: "checkpoints", children: checkpoints.map((one) => /* @__PURE__ */ a3(CheckpointRow, { job, checkpoint: one, actions: actions2 }, job + one.tensor)) })
  ] });

  // src/visits.tsx
  var latestReading = ({ events }) => thenText(events.filter(({ then }) => then).at(-1) ?? {});
  function Picture({ event, state: state2, path }) {
    const { track, label, score, box, picture, then } = event;
    const jpeg = state2.eventPictures.get(event.id);
    const answer = { job: "", state: "done", picture, detections: [{ id: 0, track, label, score, box, then }] };
    if (!jpeg) return null;
    return /* @__PURE__ */ a3(Framed, { src: `data:image/jpeg;base64,${jpeg}`, answer, path, alt: `${label} at ${cameraName(state2, event.camera)}` });
  }
  function zoomOn({ box, picture }) {
    if (!box || !picture) return {};
    const [x1, y1, x22, y22] = box;
    const zoom = Math.max(1, Math.min(2.5, 0.6 * picture.width / (x22 - x1), 0.6 * picture.height / (y22 - y1)));
    const shift = (centre, share2) => `${100 * Math.max((1 - zoom) / 2, Math.min((zoom - 1) / 2, zoom * Math.min(1, share2) * (0.5 - centre)))}%`;
    const ratio = picture.width / picture.height / (16 / 9);
    return { "--zoom": zoom, "--shift": `${shift((x1 + x22) / 2 / picture.width, ratio)} ${shift((y1 + y22) / 2 / picture.height, 1 / ratio)}` };
  }
  function Tile({ visit, state: state2, actions: actions2 }) {
    const { events } = visit;
    const [first] = events;
    const at = new Date(first.captured_unix_ms);
    const last = events.at(-1) ?? first;
    const places = new Set(events.map(({ zone, line, direction }) => line ? `${line}: ${directionName(state2.reports.get(first.camera)?.camera, line, direction)}` : zone).filter(Boolean));
    return /* @__PURE__ */ a3("li", { class: "visit", "data-sequence": visit.sequence, children: /* @__PURE__ */ a3("button", { onClick: () => actions2.go({ visit: visit.sequence }), children: [
      /* @__PURE__ */ a3("span", { class: "cropped", style: zoomOn(coverOf(visit)), children: /* @__PURE__ */ a3(Picture, { event: coverOf(visit), state: state2 }) }),
      /* @__PURE__ */ a3("b", { children: [
        first.label,
        first.recheck?.verdict === "unchecked" && /* @__PURE__ */ a3("span", { class: "warning", children: " unchecked" })
      ] }),
      latestReading(visit) && /* @__PURE__ */ a3("span", { children: latestReading(visit) }),
      /* @__PURE__ */ a3("span", { class: "dim", children: [
        /* @__PURE__ */ a3("time", { dateTime: at.toISOString(), children: time(at) }),
        cameraName(state2, first.camera),
        last.event === "leave" && /* @__PURE__ */ a3($, { children: [
          " · ",
          /* @__PURE__ */ a3("span", { class: "unbroken", children: duration(Math.max(0, last.captured_unix_ms - first.captured_unix_ms)) })
        ] })
      ] }),
      places.size > 0 && /* @__PURE__ */ a3("span", { class: "dim", children: [...places].join(", ") })
    ] }) });
  }
  function VisitPanel({ visit, state: state2, actions: actions2 }) {
    const [first] = visit.events;
    return /* @__PURE__ */ a3(Panel, { title: `${first.label} at ${cameraName(state2, first.camera)}`, onClose: () => actions2.go({ visit: void 0 }), children: /* @__PURE__ */ a3("div", { class: "whole-visit", children: [
      /* @__PURE__ */ a3(Picture, { event: coverOf(visit), state: state2, path: pathOf(visit) }),
      first.recheck && /* @__PURE__ */ a3("p", { children: recheckText(first.recheck) }),
      latestReading(visit) && /* @__PURE__ */ a3("p", { children: latestReading(visit) }),
      /* @__PURE__ */ a3("ol", { children: visit.events.map((event) => /* @__PURE__ */ a3("li", { children: [
        /* @__PURE__ */ a3("time", { children: dateAndTime(new Date(event.captured_unix_ms)) }),
        eventText(event, state2.reports.get(event.camera)?.camera)
      ] }, event.id)) }),
      visit.omitted && /* @__PURE__ */ a3("p", { class: "dim", children: [
        "The hub is being asked for ",
        visit.omitted,
        " more."
      ] }),
      /* @__PURE__ */ a3("p", { children: /* @__PURE__ */ a3("button", { class: "link", onClick: () => {
        actions2.go({ visit: void 0 });
        actions2.showForm({ kind: "forget-visits", name: first.camera, visit: String(visit.sequence) });
      }, children: [
        "Delete visit ",
        visit.sequence
      ] }) })
    ] }) });
  }
  var PERIODS = {
    "Last hour": (now) => [now.getTime() - 36e5],
    "Today": (now) => [startOfDay(now)],
    "Yesterday": (now) => [startOfDay(now, -1), startOfDay(now)],
    "Any time": () => []
  };
  function Filters({ state: state2, actions: actions2 }) {
    const { filter } = state2.place;
    const narrow = (change2, how) => actions2.go({ filter: { ...filter, ...change2, pages: [] } }, how);
    const events = state2.visitPage?.visits.map((visit) => visit.events[0]) ?? [];
    const cameras = [.../* @__PURE__ */ new Set([...state2.reports.keys(), ...events.map(({ camera }) => camera), filter.name ?? ""])].filter(Boolean).sort();
    const preset = A2(() => filter, [state2.arrivals]);
    const choose = ([since_unix_ms, until_unix_ms]) => narrow({ since_unix_ms, until_unix_ms });
    return /* @__PURE__ */ a3("div", { class: "filters", role: "search", children: [
      /* @__PURE__ */ a3("label", { children: [
        "Camera",
        /* @__PURE__ */ a3("select", { value: filter.name ?? "", onChange: (event) => narrow({ name: event.currentTarget.value || void 0 }), children: [
          /* @__PURE__ */ a3("option", { value: "", children: "All" }),
          cameras.map((name) => /* @__PURE__ */ a3("option", { value: name, children: cameraName(state2, name) }, name))
        ] })
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        "Labels",
        /* @__PURE__ */ a3(
          "input",
          {
            type: "search",
            list: "labels",
            placeholder: "All, or person, car",
            value: filter.label ?? "",
            onInput: (event) => narrow({ label: event.currentTarget.value || void 0 }, "typing")
          }
        )
      ] }),
      [["From", "since_unix_ms"], ["Until", "until_unix_ms"]].map(([name, key]) => /* @__PURE__ */ a3("label", { children: [
        name,
        /* @__PURE__ */ a3(
          "input",
          {
            type: "datetime-local",
            defaultValue: localInput(preset[key]),
            onInput: (event) => narrow({ [key]: Math.max(Date.parse(event.currentTarget.value), 1) || void 0 }, "typing")
          },
          state2.arrivals
        )
      ] }, key)),
      /* @__PURE__ */ a3("datalist", { id: "labels", children: [...new Set(events.map(({ label }) => label))].sort().map((label) => /* @__PURE__ */ a3("option", { value: label }, label)) }),
      /* @__PURE__ */ a3("p", { class: "buttons", children: [
        Object.entries(PERIODS).map(([name, period]) => /* @__PURE__ */ a3("button", { class: "button", onClick: () => choose(period(/* @__PURE__ */ new Date())), children: name }, name)),
        (filter.state || [...state2.reports.values()].some(({ camera }) => camera.recheck)) && /* @__PURE__ */ a3("button", { class: "button", "aria-pressed": filter.state === "rejected", onClick: () => narrow({ state: filter.state ? void 0 : "rejected" }), children: "Rejected" })
      ] })
    ] });
  }
  function Visits({ state: state2, actions: actions2 }) {
    const { place: { filter }, visitPage } = state2;
    if (!visitPage || state2.isSilent && visitPage.visits.length === 0) return /* @__PURE__ */ a3(Unknown, { what: "visits", state: state2 });
    const { visits, more, problem, note } = visitPage;
    const { pages, ...conditions } = filter;
    const turnTo = (other) => actions2.go({ filter: { ...filter, pages: other } });
    const last = visits.at(-1);
    return /* @__PURE__ */ a3($, { children: [
      problem && /* @__PURE__ */ a3("p", { class: "warning", children: problem }),
      !problem && !last && /* @__PURE__ */ a3("p", { class: "dim", children: [
        Object.values(conditions).some(Boolean) ? "No visit matches these filters." : "No camera has seen an object yet.",
        " ",
        note
      ] }),
      byDay(visits, /* @__PURE__ */ new Date()).map(([day, own]) => /* @__PURE__ */ a3("div", { children: [
        /* @__PURE__ */ a3("h3", { class: "day", children: day }),
        /* @__PURE__ */ a3("ul", { class: "visits", children: own.map((visit) => /* @__PURE__ */ a3(Tile, { visit, state: state2, actions: actions2 }, visit.sequence)) })
      ] }, day)),
      last && !visits.some((visit) => coverOf(visit).has_picture) && /* @__PURE__ */ a3("p", { class: "hint dim", children: [
        "These visits have no images. The hub stores them only with its setting ",
        /* @__PURE__ */ a3("code", { children: "store_event_pictures" }),
        "."
      ] }),
      (more || pages.length > 0) && /* @__PURE__ */ a3("p", { class: "buttons hint", children: [
        /* @__PURE__ */ a3("button", { class: "button", "aria-disabled": pages.length === 0, onClick: () => turnTo(pages.slice(0, -1)), children: "Newer" }),
        /* @__PURE__ */ a3("button", { class: "button", "aria-disabled": !more, onClick: () => more && last && last.sequence !== pages.at(-1) && turnTo([...pages, last.sequence]), children: "Older" })
      ] })
    ] });
  }

  // src/page.tsx
  function Section({ title, wide, extra, button, children }) {
    const id = title.toLowerCase();
    return /* @__PURE__ */ a3("section", { "aria-labelledby": id, class: wide ? "wide" : "", children: [
      /* @__PURE__ */ a3("header", { children: [
        /* @__PURE__ */ a3("h2", { id, children: title }),
        extra,
        button && /* @__PURE__ */ a3("button", { class: "button", onClick: button.onClick, children: button.text })
      ] }),
      children
    ] });
  }
  var GetLink = () => /* @__PURE__ */ a3($, { children: [
    "run ",
    /* @__PURE__ */ a3("code", { children: "sudo hyps access" }),
    " on the cluster’s first machine, and open the link that it prints"
  ] });
  function Password({ state: state2, actions: actions2 }) {
    const submit = (event) => {
      event.preventDefault();
      const fields = new FormData(event.target);
      actions2.logIn(String(fields.get("name")), String(fields.get("password")));
    };
    return /* @__PURE__ */ a3("form", { class: "password", onSubmit: submit, children: [
      /* @__PURE__ */ a3("h1", { children: "hyps" }),
      state2.problem && /* @__PURE__ */ a3("p", { class: "bad", role: "alert", children: state2.problem }),
      /* @__PURE__ */ a3("p", { children: [
        "To log in, ",
        /* @__PURE__ */ a3(GetLink, {}),
        "."
      ] }),
      /* @__PURE__ */ a3("p", { class: "dim", children: "Or use a name and a password." }),
      /* @__PURE__ */ a3("label", { children: [
        "Name ",
        /* @__PURE__ */ a3("input", { name: "name", autocomplete: "username", autocapitalize: "none", required: true, autofocus: true })
      ] }),
      /* @__PURE__ */ a3("label", { children: [
        "Password ",
        /* @__PURE__ */ a3("input", { name: "password", type: "password", autocomplete: "current-password" })
      ] }),
      /* @__PURE__ */ a3("button", { children: "Log in" })
    ] });
  }
  function Advice({ text }) {
    const key = `hyps-dismissed ${text.replace(/\d+/g, "")}`;
    const [isDismissed, setDismissed] = s2(false);
    try {
      if (isDismissed) localStorage.setItem(key, "yes");
      if (localStorage.getItem(key)) return null;
    } catch {
      if (isDismissed) return null;
    }
    return /* @__PURE__ */ a3("p", { class: "advice", children: [
      /* @__PURE__ */ a3(WithCode, { text }),
      " ",
      /* @__PURE__ */ a3("button", { class: "link", onClick: () => setDismissed(true), children: "Dismiss" })
    ] });
  }
  var OPEN = "This cluster is open: anyone who can reach its broker can watch its cameras and control it. To close it, run `deploy/cluster.sh up`, or `sudo hyps init` with the package.";
  function Tabs({ state: state2, actions: actions2 }) {
    const hasCameraTabs = state2.showsCameraTabs || state2.cluster?.status.cameras || state2.reports.size > 0 || state2.latest.length > 0;
    return /* @__PURE__ */ a3("nav", { children: [
      VIEWS.slice(0, hasCameraTabs ? void 0 : 1).map((view) => /* @__PURE__ */ a3("a", { href: `#${view}`, "aria-current": view === state2.place.view ? "page" : void 0, children: view }, view)),
      !hasCameraTabs && /* @__PURE__ */ a3("button", { class: "link", onClick: actions2.showCameraTabs, children: "Show camera tabs" })
    ] });
  }
  function Head({ state: state2, actions: actions2 }) {
    const { connection, cluster, problem } = state2;
    const status = cluster?.status;
    const trouble = connection === "lost" ? "The broker is unreachable; reconnecting." : problem || status?.problem;
    const failedCameras = status?.cameras?.failed ?? 0;
    const awaited = cluster?.workers.filter((worker) => worker.awaited).length ?? 0;
    const offlineGateways = status?.gateways?.filter(({ online }) => !online).length ?? 0;
    return /* @__PURE__ */ a3("header", { class: "head", children: [
      /* @__PURE__ */ a3("h1", { children: "hyps" }),
      status && /* @__PURE__ */ a3(Tabs, { state: state2, actions: actions2 }),
      state2.isHubDown && /* @__PURE__ */ a3("p", { class: "badge bad", children: "hub offline" }),
      status && !state2.isSilent && /* @__PURE__ */ a3("ul", { class: "summary", children: [
        /* @__PURE__ */ a3("li", { class: "badge", children: [
          plural(status.workers_online, "worker"),
          " online"
        ] }),
        status.workers_quarantined.length > 0 && /* @__PURE__ */ a3("li", { class: "badge bad", children: [
          status.workers_quarantined.length,
          " of them quarantined"
        ] }),
        awaited > 0 && /* @__PURE__ */ a3("li", { class: "badge", children: [
          awaited,
          " not heard yet"
        ] }),
        status.workers_offline > awaited && /* @__PURE__ */ a3("li", { class: "badge bad", children: [
          status.workers_offline - awaited,
          " offline"
        ] }),
        failedCameras > 0 && /* @__PURE__ */ a3("li", { class: "badge bad", children: [
          plural(failedCameras, "camera"),
          " failed"
        ] }),
        offlineGateways > 0 && /* @__PURE__ */ a3("li", { class: "badge bad", children: [
          plural(offlineGateways, "gateway"),
          " offline"
        ] }),
        status.control && /* @__PURE__ */ a3("li", { class: "badge", children: [
          status.control.leader,
          " leads"
        ] }),
        status.control && (status.control.survives_failure ? /* @__PURE__ */ a3("li", { class: "badge", children: "survives a failure" }) : /* @__PURE__ */ a3("li", { class: "badge bad", children: "not redundant" })),
        /* @__PURE__ */ a3("li", { children: [
          plural(status.jobs_done, "job"),
          " done"
        ] }),
        /* @__PURE__ */ a3("li", { children: [
          status.jobs_running + status.jobs_waiting,
          " in progress"
        ] }),
        status.jobs_failed > 0 && /* @__PURE__ */ a3("li", { children: [
          status.jobs_failed,
          " failed"
        ] })
      ] }),
      savedUser() ? /* @__PURE__ */ a3("button", { class: "button", onClick: actions2.logOut, children: "Log out" }) : lacksSession(status?.access) && /* @__PURE__ */ a3("button", { class: "button", onClick: actions2.showLogin, children: "Log in" }),
      trouble && /* @__PURE__ */ a3("p", { class: "bad", role: "alert", children: /* @__PURE__ */ a3(WithCode, { text: trouble }) }),
      state2.failures.map((failure, i3) => /* @__PURE__ */ a3("p", { class: "bad output", role: "alert", children: [
        failure,
        " ",
        /* @__PURE__ */ a3("button", { class: "link", onClick: () => actions2.setFailures(state2.failures.filter((_3, other) => other !== i3)), children: "Dismiss" })
      ] }, failure)),
      status?.control?.problem && /* @__PURE__ */ a3("p", { class: "advice", children: status.control.problem }),
      status?.access === "open" && !status.loopback_only && /* @__PURE__ */ a3(Advice, { text: OPEN }),
      lacksSession(status?.access) && /* @__PURE__ */ a3("p", { class: "advice", children: [
        "You are connected as a client, without ",
        !state2.picturesAllowed && "pictures or ",
        "actions. To get them, ",
        /* @__PURE__ */ a3(GetLink, {}),
        "."
      ] }),
      status?.advice?.map((line) => /* @__PURE__ */ a3(Advice, { text: line }, line))
    ] });
  }
  function CamerasView({ state: state2, actions: actions2, cluster }) {
    const now = performance.now();
    const plain = state2.latest.filter((latest) => cluster.models.some(({ name }) => name === latest.model) && !state2.removed.has(latest.source ?? "")).map((latest) => plainSource(latest, state2.isSilent ? [] : state2.recent, cluster.status.unix_ms + now - state2.at));
    return /* @__PURE__ */ a3(
      Section,
      {
        title: "Cameras",
        wide: true,
        extra: !state2.isSilent && /* @__PURE__ */ a3("span", { class: "dim", children: ratesOf(cluster.status.frames ?? {}) }),
        button: { text: "Add camera", onClick: () => actions2.showForm({ kind: "add-camera" }) },
        children: /* @__PURE__ */ a3(Cameras, { sources: sourcesOf(plain, [...state2.reports.values()], now), state: state2, actions: actions2 })
      }
    );
  }
  function VisitsView({ state: state2, actions: actions2 }) {
    const hasLines = state2.counts?.length || [...state2.reports.values()].some(({ camera }) => camera.lines);
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3(Section, { title: "Visits", wide: true, children: [
        /* @__PURE__ */ a3("details", { open: innerWidth > 500, children: [
          /* @__PURE__ */ a3("summary", { children: "Filters" }),
          /* @__PURE__ */ a3(Filters, { state: state2, actions: actions2 })
        ] }),
        /* @__PURE__ */ a3(Visits, { state: state2, actions: actions2 })
      ] }),
      Boolean(hasLines) && /* @__PURE__ */ a3(
        Section,
        {
          title: "Counts",
          wide: true,
          extra: !state2.place.filter.since_unix_ms && /* @__PURE__ */ a3("span", { class: "dim", children: "One week; set From for more" }),
          button: state2.counts && { text: "Download CSV", onClick: () => downloadCounts(state2) },
          children: /* @__PURE__ */ a3(Counts, { state: state2 })
        }
      ),
      state2.visit && /* @__PURE__ */ a3(VisitPanel, { visit: state2.visit, state: state2, actions: actions2 })
    ] });
  }
  function ClusterView({ state: state2, actions: actions2, cluster }) {
    const { opened } = state2;
    const { models } = cluster;
    const model = models.find(({ name }) => name === state2.place.model) ?? models[0];
    const choice = models.length > 1 && /* @__PURE__ */ a3("select", { "aria-label": "Model", value: model?.name, onChange: (event) => actions2.go({ model: event.currentTarget.value }), children: models.map(({ name }) => /* @__PURE__ */ a3("option", { children: name }, name)) });
    const versions = model?.revision && /* @__PURE__ */ a3("button", { class: "link", onClick: () => actions2.showForm({ kind: "versions", model: model.name }), children: [
      "Revision ",
      model.revision.slice(0, 8)
    ] });
    const unknown = state2.isSilent && /* @__PURE__ */ a3("p", { class: "dim", children: "There are no figures while the hub is silent." });
    const hasVotes = state2.verdicts.length > 0;
    return /* @__PURE__ */ a3($, { children: [
      /* @__PURE__ */ a3(
        Section,
        {
          title: "Network",
          wide: true,
          extra: model && /* @__PURE__ */ a3("span", { class: "chosen", children: [
            choice || /* @__PURE__ */ a3("span", { children: model.name }),
            versions
          ] }),
          button: { text: "Deploy model", onClick: () => actions2.showForm({ kind: "deploy" }) },
          children: [
            !model && /* @__PURE__ */ a3("p", { children: [
              "No model is deployed. Click Deploy model, or run ",
              /* @__PURE__ */ a3("code", { children: "hyps deploy MODEL.onnx" }),
              "."
            ] }),
            model && state2.place.model && state2.place.model !== model.name && /* @__PURE__ */ a3("p", { class: "warning", children: [
              "No model is called ",
              state2.place.model,
              ", so this is ",
              model.name,
              "."
            ] }),
            /* @__PURE__ */ a3(Network, { state: state2, actions: actions2, cluster, model })
          ]
        }
      ),
      /* @__PURE__ */ a3(Section, { title: "Incidents", children: /* @__PURE__ */ a3(Incidents, { state: state2, cluster }) }),
      /* @__PURE__ */ a3(Section, { title: "Throughput", children: unknown || /* @__PURE__ */ a3(Throughput, { state: state2, cluster, actions: actions2 }) }),
      /* @__PURE__ */ a3(Section, { title: "Jobs", wide: !hasVotes, children: unknown || /* @__PURE__ */ a3(Jobs, { state: state2, actions: actions2, cluster }) }),
      hasVotes && /* @__PURE__ */ a3(Section, { title: "Votes", children: /* @__PURE__ */ a3(Votes, { state: state2 }) }),
      opened && /* @__PURE__ */ a3(Panel, { title: opened.whole?.name || `Job ${opened.job}`, onClose: () => actions2.go({ job: void 0 }), children: /* @__PURE__ */ a3(JobView, { followed: opened, waiting: opened.whole && waitingText(opened.whole, cluster), actions: actions2 }) })
    ] });
  }
  function Page({ state: state2, actions: actions2 }) {
    if (state2.connection === "password") return /* @__PURE__ */ a3(Password, { state: state2, actions: actions2 });
    const { cluster, place: { view } } = state2;
    if (!cluster || !view) {
      return /* @__PURE__ */ a3("main", { children: [
        /* @__PURE__ */ a3(Head, { state: state2, actions: actions2 }),
        /* @__PURE__ */ a3("p", { role: "status", class: "wide", children: "Looking for the hub…" })
      ] });
    }
    const Shown = { cameras: CamerasView, visits: VisitsView, cluster: ClusterView }[view];
    return /* @__PURE__ */ a3("main", { children: [
      /* @__PURE__ */ a3(Head, { state: state2, actions: actions2 }),
      /* @__PURE__ */ a3(Shown, { state: state2, actions: actions2, cluster }),
      state2.form && /* @__PURE__ */ a3(FormPanel, { form: state2.form, state: state2, actions: actions2 })
    ] });
  }

  // src/poll_visits.ts
  var VISITS_PER_PAGE = 24;
  var hasLookedAtHistory = false;
  async function lookAtHistory() {
    if (hasLookedAtHistory || !state.cluster) return;
    const replies = await Promise.all([hub.ask("visits", { most: 1 }), hub.ask("counts", { since_unix_ms: spanOf({}, /* @__PURE__ */ new Date()).since })]).catch(() => void 0);
    if (!replies) return;
    hasLookedAtHistory = true;
    const [{ visits }, { days }] = replies;
    if (visits.length > 0 || days.some(({ counts }) => counts.length > 0)) change({ showsCameraTabs: true });
  }
  async function wholeVisit(number, listed) {
    const known = state.visit;
    if (listed && !listed.omitted) return listed;
    if (known && !known.omitted && (!listed || listed.events.at(-1)?.id === known.events.at(-1)?.id)) return known;
    const pages = await Promise.all(["", "rejected"].map((kind) => hub.ask("visits", { before: number + 1, most: 1, state: kind })));
    return pages.flatMap(({ visits }) => visits).find(({ sequence }) => sequence === number);
  }
  function pageAfter(error) {
    if (error.cause === void 0) return void 0;
    if (error.cause === "not found") return { visits: [], more: false, note: sentence(error.message) };
    return { visits: [], more: false, problem: `The hub cannot list visits: ${error.message}.` };
  }
  async function lookAtVisits() {
    const { place } = state;
    if (place.view !== "visits") return lookAtHistory();
    const { pages, ...conditions } = place.filter;
    const page = await hub.ask("visits", { ...conditions, before: pages.at(-1), most: VISITS_PER_PAGE }).catch(pageAfter);
    if (!page) return;
    const visit = place.visit ? await wholeVisit(place.visit, page.visits.find(({ sequence }) => sequence === place.visit)) : void 0;
    if (place !== state.place) return;
    if (place.visit && !visit) page.problem ??= `The visit ${place.visit} is not stored any more.`;
    const covers = [...visit ? [visit] : [], ...page.visits].map(coverOf);
    const eventPictures = new Map([...state.eventPictures].filter(([id]) => covers.some((event) => event.id === id)));
    change({ visitPage: page, visit, eventPictures });
    for (const { id, has_picture } of covers) {
      if (document.hidden || place !== state.place) break;
      if (!has_picture || eventPictures.has(id)) continue;
      const picture = await hub.ask("event_picture", { name: id }).catch((error) => error);
      if (!(picture instanceof Error)) change({ eventPictures: eventPictures.set(id, picture.jpeg) });
      else if (picture.cause === "unsupported") break;
    }
  }
  async function lookAtCounts() {
    const { view, filter } = state.place;
    if (view !== "visits" || document.hidden) return;
    const { since, until } = spanOf(filter, /* @__PURE__ */ new Date());
    const counts = [];
    for (let more = true; more; ) {
      const since_unix_ms = Math.max(0, (counts.at(-1)?.unix_ms ?? -Infinity) + 864e5, since);
      const page = await hub.ask("counts", { since_unix_ms, until_unix_ms: until }).catch(() => void 0);
      if (!page) return;
      counts.push(...page.days);
      more = page.more;
    }
    if (filter === state.place.filter) change({ counts });
  }

  // src/main.tsx
  var ALERT_MS = 3e3;
  onChange(() => J(/* @__PURE__ */ a3(Page, { state, actions }), document.body));
  onLogOutElsewhere(leave);
  addEventListener("popstate", () => takeLink() || followAddress());
  if (!takeLink()) connect(savedUser());
  followAddress();
  repeat(lookAtCluster, () => performance.now() - state.changedAt < ALERT_MS ? 250 : 1500);
  repeat(lookAtHour, 15e3);
  repeat(lookAtJobs, 500);
  repeat(lookAtMaps, 250);
  repeat(lookAtPhoto, 250);
  repeat(lookAtVisits, 2e3);
  repeat(lookAtCounts, 15e3);
  repeat(lookAtCameras, 2e3);
  repeat(lookAtPictures, () => state.picturesAllowed ? 1e3 : 5e3);
  repeat(async () => state.place.view === "cameras" ? lookAtRecentJobs() : void 0, 5e3);
})();
